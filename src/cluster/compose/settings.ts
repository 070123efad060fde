/** Parses `x-provision`, which holds the settings that only a cluster has. Pure. */
import { z } from "zod";
import { closestMatch } from "../../base/text/closest-match.ts";
import { parseDurationMs } from "../../base/time/parse-duration.ts";
import { databaseEngine } from "../../scheduler/databases.ts";
import { shrinkAfterRange } from "../../scheduler/marathon/model/autoscale.ts";
import { maxPreviewSeconds } from "../../scheduler/marathon/model/preview.ts";
import { isAdmittable } from "../../scheduler/service-network.ts";

const duration = "must be a duration, such as 90s or 5m";
const seconds = z
  .union([z.number(), z.string()], duration)
  .transform((given) =>
    /^\d+$/.test(`${given}`) ? Number(given) : (parseDurationMs(`${given}`) ?? -1000) / 1000,
  )
  .refine((value) => Number.isInteger(value) && value >= 0, duration);
const scalar = z.union([z.string(), z.number(), z.boolean()], "must be a string").transform(String);
const listOf = (item: z.ZodString) => z.preprocess((given) => [given ?? []].flat(), z.array(item));
const count = z
  .union([z.string(), z.number(), z.boolean()], "must be 1 or more")
  .refine((given) => /^[1-9]\d*$/.test(`${given}`), "must be 1 or more")
  .transform(Number);
const canary = z.strictObject({ instances: count.default(1), hold: seconds.optional() });

const target = z
  .union([z.string(), z.number()], "must be a number, such as 0.5")
  .transform(Number)
  .refine((value) => Number.isFinite(value) && value >= 0.01, "must be a number, 0.01 or more");
const autoscale = z.strictObject({
  min: count.default(1),
  max: count,
  cpus: target.optional(),
  requests: target.optional(),
  shrinkAfter: seconds
    .refine((value) => value >= shrinkAfterRange[0] && value <= shrinkAfterRange[1], "must be from 30s to 1h")
    .optional(),
});

const flag = z.union([z.boolean(), z.stringbool()], "must be true or false");
const projectPreview = z
  .strictObject({
    domain: z
      .string()
      .regex(
        /^[a-z\d]+(?:(?:\.|-+)[a-z\d]+)*$/,
        "must be a domain in lowercase, such as preview.example.com",
      ),
    expires: seconds.refine((value) => value >= 60 && value <= maxPreviewSeconds, "must be from 1m to 90d"),
    public: flag,
    shared: listOf(z.string()),
  })
  .partial();
const cleanRule = "must be a shell command, or false";
const servicePreview = z
  .strictObject({
    skip: flag,
    clean: z.union([z.literal(false), z.string().regex(/\S/, cleanRule)], cleanRule),
  })
  .partial()
  .refine(
    ({ skip, clean }) => !skip || clean === undefined,
    "a skipped service runs no cleaning command; move clean to another service",
  );

/** At the top level, these are the defaults of all services, except for `preview`. */
const projectSettings = z
  .strictObject({
    constraints: z.array(z.array(scalar, "must be a list, such as [hostname, UNIQUE]")),
    data: listOf(z.string()),
    pullSecret: z.string().min(1),
    deadline: seconds,
    drain: seconds,
    preview: projectPreview,
  })
  .partial();

const serviceSettings = projectSettings
  .extend({
    hosts: listOf(
      z
        .string()
        .regex(
          /^(?:\*\.)?[\w-]+(?:\.[\w-]+)*(?::\d{1,5})?$/,
          "must be a host name, such as shop.example.com, or one with a container port, such as shop.example.com:3000",
        ),
    ),
    admit: listOf(z.string().refine(isAdmittable, 'must be the ID of a project, such as /shop, or "*"')),
    linkLocal: flag,
    canary,
    database: z.literal(databaseEngine, `must be ${databaseEngine}`),
    autoscale,
    preview: servicePreview,
    labels: z.record(z.string(), scalar),
  })
  .partial();

export type Settings = Omit<z.infer<typeof serviceSettings>, "preview"> & {
  preview?: (z.infer<typeof projectPreview> & z.infer<typeof servicePreview>) | undefined;
};
export const settingNames: readonly string[] = Object.keys(serviceSettings.shape);

export function parseSettings(
  given: unknown,
  level: "project" | "service",
  reject: (key: string, text: string) => void,
): Settings {
  const schema = level === "project" ? projectSettings : serviceSettings;
  const { data = {}, error } = schema.safeParse(given ?? {});
  for (const issue of error?.issues ?? []) {
    const at = ["x-provision", ...issue.path].join(".");
    if (issue.code !== "unrecognized_keys") reject(at, issue.message);
    else
      for (const key of issue.keys) {
        const isOfPreview = issue.path[0] === "preview";
        const other = issue.path[0] === "autoscale" ? autoscale : canary;
        const nested = isOfPreview ? (level === "project" ? projectPreview : servicePreview) : other;
        const known = Object.keys(issue.path.length > 0 ? nested.shape : schema.shape);
        const isMisplaced = isOfPreview
          ? Object.hasOwn({ ...projectPreview.shape, ...servicePreview.shape }, key)
          : issue.path.length === 0 && settingNames.includes(key);
        const move =
          level === "project"
            ? "applies to one service; move it there"
            : "applies to the whole project; move it to the top-level x-provision";
        const fix = `use ${closestMatch(key, known) ?? `one of ${known.join(", ")}`}`;
        reject(`${at}.${key}`, isMisplaced ? move : `unknown setting; ${fix}`);
      }
  }
  return data;
}
