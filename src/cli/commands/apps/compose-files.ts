/** Recognizes Docker Compose projects among the arguments of `provision app`. */
import { basename, join, resolve } from "node:path";
import { readBoundedAsync } from "../../../base/files/read-bounded.ts";
import { statPath } from "../../../base/files/stat-path.ts";
import { decodeYaml } from "../../../base/text/decode-yaml.ts";
import { yaml } from "../../../provisioning/parsing/load-yaml-package.ts";
import { badUsage } from "../../options/parse-options.ts";
import type { LocalContext } from "../marathon/marathon-command.ts";
import { composeOptions, variableOptions } from "./compose-options.ts";

/** Both lists are in Compose's order of preference. */
const defaultNames = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const overrideNames = [
  "compose.override.yml",
  "compose.override.yaml",
  "docker-compose.override.yml",
  "docker-compose.override.yaml",
];

/** Replaces a project's directory with the files that `docker compose up` reads there. */
export const composeFilesOf = ({ words, io }: LocalContext): readonly string[] =>
  words.flatMap((word) => {
    const find = (names: readonly string[]): string | undefined =>
      names.map((name) => join(word, name)).find((path) => statPath(resolve(io.cwd, path))?.isFile());
    const base = statPath(resolve(io.cwd, word))?.isDirectory() ? find(defaultNames) : undefined;
    return base === undefined ? word : [base, find(overrideNames) ?? []].flat();
  });

/** True if the arguments are a Compose project. Rejects a mix with app files, and Compose's options without a project. */
export async function namesComposeProject(call: LocalContext): Promise<boolean> {
  const files = composeFilesOf(call);
  const texts = await Promise.all(files.map((file) => textOf(file, call)));
  const formatAt = (index: number) => formatOf(files[index] ?? "", texts[index] ?? "");
  // Most app files need no parsing here.
  const project = files.find(
    (file, index) => /compose|services|include/.test(file + texts[index]) && formatAt(index) === "compose",
  );
  const option = [...composeOptions, ...variableOptions].find(({ long }) => call.options.has(long));
  if (project === undefined && option !== undefined && texts.every((text) => text !== undefined))
    throw badUsage(`--${option.long} applies only to Docker Compose files`, undefined, "omit the option");
  const other = project && files.find((file, index) => file === "-" || formatAt(index) === "marathon");
  if (other)
    throw badUsage(
      `${project} is a Docker Compose file, but "${other}" is not`,
      "Compose merges all the files into one project",
      `deploy "${other}" with a separate command`,
    );
  return project !== undefined;
}

/** Undefined for a missing file. A pipe counts as empty, because it can be read only once. */
async function textOf(file: string, { io }: LocalContext): Promise<string | undefined> {
  const path = resolve(io.cwd, file);
  const found = file === "-" ? undefined : statPath(path);
  if (found === undefined) return file === "-" ? "" : undefined;
  return found.isFile() ? decodeYaml(await readBoundedAsync(path)) : "";
}

/** Undefined if the file could be either, like an override that has only `volumes`. */
function formatOf(file: string, text: string): "compose" | "marathon" | undefined {
  const { isMap, isSeq, parseDocument } = yaml();
  const { contents, errors } = parseDocument(text);
  const has = (key: string): boolean => isMap(contents) && contents.has(key);
  if (isSeq(contents) || ["id", "app", "jobs"].some(has)) return "marathon";
  // Compose reports the syntax errors of its own files.
  const isBrokenProject = errors.length > 0 && defaultNames.includes(basename(file));
  return has("services") || has("include") || isBrokenProject ? "compose" : undefined;
}
