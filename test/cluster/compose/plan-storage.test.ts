import { expect, test } from "vitest";
import { parse } from "yaml";
import type { App } from "../../../src/cluster/client/marathon-client.ts";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import { type Facts, problemText } from "../../../src/cluster/compose/translation.ts";

/** Translates a model in the long syntax. The service `db` has an image with these settings. */
function translate(model: string, image: object = {}, facts: Partial<Facts> = {}) {
  const config = { exposedPorts: [], volumes: [], entrypoint: [], cmd: [], ...image };
  const { group, problems } = translateProject(
    {
      file: "compose.yml",
      directory: "/shop",
      model: { name: "shop", ...parse(model) },
      origins: {},
      variables: {},
      warnings: [],
    },
    { paths: new Map(), images: new Map([["/shop/db", { config }]]), ...facts },
  );
  return {
    db: group.apps[0],
    errors: problems.filter(({ severity }) => severity === "error").map(problemText),
  };
}

const mount = (target: string) => `volumes: [{type: volume, source: data, target: ${target}}]`;

test.each<[string, object, number]>([
  ["/var/lib/postgresql/data", {}, 0],
  ["/pg", { postgresEnv: { PGDATA: "/pg/17" } }, 0],
  ["/data", { exposedPorts: ["6379/tcp"] }, 0],
  ["/data", { volumes: ["/data"] }, 1],
])(
  "a built image that shares %s with a backup service, with %j, has the capacity %i",
  (target, image, capacity) => {
    const model = `services: {db: {build: {context: /shop}, ${mount(target)}}, backup: {image: tool, ${mount("/source")}}}`;
    expect(translate(model, image).db).toMatchObject({ upgradeStrategy: { maximumOverCapacity: capacity } });
  },
);

test("replicas of a database on anonymous volumes are refused, unless the data is declared disposable", () => {
  const errors = (more: string) =>
    translate(`services: {db: {image: "redis:7", deploy: {replicas: 2}, ${more}}}`, { volumes: ["/data"] })
      .errors;
  expect(errors("")).toEqual([expect.stringMatching(/deploy.replicas: .*separate Redis.*tmpfs/)]);
  expect(errors("tmpfs: [/data]")).toEqual([]);
});

test("an external volume must exist on the cluster, except in a preview", () => {
  const model = `{services: {db: {image: app, ${mount("/files")}}}, volumes: {data: {name: data, external: true}}}`;
  expect(translate(model, {}, { volumes: [] }).errors).toEqual([
    expect.stringMatching(/external volume data does not exist in \/shop.*remove "external"/),
  ]);
  for (const facts of [{ volumes: ["data"] }, { volumes: [], previewId: "/previews/shop/a" }, {}])
    expect(translate(model, {}, facts).errors).toEqual([]);
});

test.each([true, false])(
  "a deployed upload is never replaced by an empty directory (read-only: %s)",
  (isReadOnly) => {
    const model = `services: {db: {image: app, volumes: [{type: bind, source: /shop/app.conf, target: /app.conf, read_only: ${isReadOnly}}]}}`;
    const paths: Facts["paths"] = new Map([["/shop/app.conf", { kind: "missing" }]]);
    const container = { volumes: [{ containerPath: "/app.conf", secret: "app.conf", unpack: "file" }] };
    const apps = [{ id: "/shop/db", ports: [], container } as unknown as App];
    expect(translate(model, {}, { paths }).errors).toEqual([]);
    expect(translate(model, {}, { paths, apps }).errors).toEqual([
      expect.stringMatching(/app.conf does not exist.*restore it/),
    ]);
  },
);
