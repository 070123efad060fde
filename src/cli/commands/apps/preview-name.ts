/** Checks the names of previews on the command line. */
import { idErrors, segmentsOf } from "../../../scheduler/marathon/model/path-id.ts";
import { previewsGroup } from "../../../scheduler/marathon/model/preview.ts";
import { badUsage, type ParsedOptions } from "../../options/parse-options.ts";

const maxNameChars = 40;
const isName = (name: string): boolean => /^[a-z\d-]+$/.test(name) && idErrors(name).length === 0;

/** Two branches must not share a preview unnoticed, so an invalid name is rejected instead of converted. */
export function checkPreviewName(name: string): void {
  if (isName(name) && name.length <= maxNameChars) return;
  throw badUsage(
    `invalid preview name "${name}"`,
    `a name has up to ${maxNameChars} lowercase letters, digits and inner hyphens, and is not restart, tasks or versions`,
    "use a name such as pr-12",
  );
}

/** `word` is PROJECT/NAME or a full ID. As in a group's ID, a project's underscores become hyphens. */
export function previewIdOf(word: string): string {
  const segments = segmentsOf(word);
  const isFull = segments.length === 3 && `/${segments[0]}` === previewsGroup;
  const [written = "", name = "", surplus] = isFull ? segments.slice(1) : segments;
  const project = written.replaceAll(/[_-]+/g, "-");
  if (isName(project) && isName(name) && surplus === undefined) return `${previewsGroup}/${project}/${name}`;
  throw badUsage(
    `"${word}" does not name a preview`,
    "a preview is named PROJECT/NAME, such as shop/pr-12",
    "provision app preview list",
  );
}

/** Checks the arguments of `provision app preview`. */
export function checkPreviewAction([action, word]: readonly string[], options: ParsedOptions): void {
  const usage = "provision app preview list, rm PROJECT/NAME or password PROJECT/NAME";
  if (action === undefined) throw badUsage("app preview needs an action", undefined, usage);
  if (!["list", "rm", "password"].includes(action))
    throw badUsage(`unknown preview action "${action}"`, undefined, usage);
  if ((action === "list") !== (word === undefined))
    throw badUsage(
      `app preview ${action} ${word === undefined ? "needs PROJECT/NAME" : "takes no argument"}`,
      undefined,
      usage,
    );
  for (const [option, only] of Object.entries({ json: "list", timeout: "rm" }))
    if (options.has(option) && action !== only)
      throw badUsage(`--${option} applies only to app preview ${only}`, undefined, "omit the option");
  if (word !== undefined) previewIdOf(word);
}

export const shortPreviewName = (id: string): string => id.slice(previewsGroup.length + 1);
