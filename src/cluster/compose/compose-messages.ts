/** Rewords Compose's errors and warnings so that they show no secret. Pure. */
import { relative } from "node:path";
import { variablesIn } from "../../scheduler/project-variables.ts";
import { type EnvFile, linesUsing } from "./env-files.ts";
import type { Sources } from "./read-sources.ts";
import { valueMask } from "./substitutions.ts";

const notUtf8 = "the line is not UTF-8, so Compose garbles it; save the file as UTF-8";
const strayDollar =
  "Compose reads the text after $ as a variable, which is not set, and drops it; to keep the $, put the value in single quotes. If a database already has the shortened password, delete the $ and that text";
const unsetInValue = "the value refers to a variable that is not set, and counts it as empty";

const envFilesOf = ({ dotEnvs, serviceEnvs }: Sources): readonly EnvFile[] => [
  ...new Map([...dotEnvs, ...serviceEnvs].map((file) => [file.path, file])).values(),
];

/** Returns the messages without log prefixes, errors first. `cwd` is the base of the paths in them. */
export function messagesIn(stderr: string, sources: Sources, cwd: string): string[] {
  const hide = valueMask(sources.dotEnvs.flatMap(({ values }) => Object.values(values)));
  const isWarning = (line: string): number => Number(/^time=\S+ level=warning /.test(line));
  const lines = stderr
    .replace(/(unterminated quoted value|in variable name|invalid template:) [\s\S]*/i, "$1 (not shown)")
    .split("\n")
    .sort((a, b) => isWarning(a) - isWarning(b))
    .map((line) => /^time=\S+ level=\w+ msg="(.*)"/.exec(line)?.[1]?.replaceAll(/\\(["\\])/g, "$1") ?? line)
    .filter((line) => line.trim() !== "" && !/`version` is obsolete/.test(line))
    .flatMap((line) => unsetVariableMessages(line, sources, cwd) ?? hide(line) + settingsHint(line));
  const garbled = envFilesOf(sources)
    .filter(({ garbledLine }) => garbledLine !== undefined)
    .map(({ path, garbledLine }) => `${relative(cwd, path)}:${garbledLine}: ${notUtf8}`);
  return [...new Set([...lines, ...garbled])];
}

/** True if an env file has a value that a service would not get as it is written. `messagesIn` names the line. */
export const altersValues = (stderr: string, sources: Sources): boolean =>
  envFilesOf(sources).some(
    (file) =>
      file.garbledLine !== undefined ||
      [...stderr.matchAll(/The \\?"(\w+)\\?" variable is not set/g)].some(([, name = ""]) =>
        linesUsing(file, name).some((number) => hasStrayDollar(file, number, name)),
      ),
  );

/** `${NAME}` is meant as a variable, but `$NAME` may be a part of a password. */
const hasStrayDollar = ({ lines }: EnvFile, number: number, name: string): boolean =>
  lines[number - 1]?.includes(`$${name}`) === true;

/** Compose itself rejects a key without `x-`, and an `x-provision` that is indented like a service. */
function settingsHint(line: string): string {
  if (!/additional propert/i.test(line)) return "";
  if (line.includes(".x-provision "))
    return "; put x-provision directly under a service, or at the top level";
  return /\b(?:x_?)?provis\w+'? (?:is )?not allowed/i.test(line) ? "; did you mean x-provision?" : "";
}

export const unsetVariableIn = (message: string): readonly string[] =>
  /^The "(\w+)" variable is not set/.exec(message)?.slice(1) ?? [];

/** In `PASSWORD=ab$cd`, the name of the unset variable is a part of the password. */
function unsetVariableMessages(line: string, sources: Sources, cwd: string): readonly string[] | undefined {
  const [name] = unsetVariableIn(line);
  if (name === undefined) return undefined;
  const places = envFilesOf(sources).flatMap((file) =>
    linesUsing(file, name).map(
      (number) =>
        `${relative(cwd, file.path)}:${number}: ${hasStrayDollar(file, number, name) ? strayDollar : unsetInValue}`,
    ),
  );
  if (variablesIn(sources.documents.map(({ content }) => content)).includes(name)) return [line, ...places];
  return places.length > 0
    ? places
    : ["a variable is not set, and counts as empty; docker compose config names it"];
}
