/**
 * Names of tags, of which some are templates. As in Ansible, tasks are chosen before a host is looked at: tags see
 * what the play itself and -e say, but nothing of the inventory, of facts, or of what tasks set.
 */
import { ProvisionError } from "../../../base/errors.ts";
import type { JsonValue } from "../../../base/json.ts";
import type { Inherited, Play, Statement, Tag } from "../../playbook/model.ts";
import type { ScalarNode } from "../../source/node.ts";
import { LayeredScope, layerOf } from "../../vars/precedence.ts";
import { render } from "../../vars/render.ts";
import type { Variable } from "../../vars/variable.ts";
import { isChosen } from "../api/tag-choice.ts";
import type { RunState } from "../state/run-state.ts";
import { enterBlock, type RoleInUse, type StatementContext, tagsOf } from "../state/statement-context.ts";
import { magicOfPlay, magicOfRole } from "./magic-variables.ts";
import { readFirstVarsFile } from "./read-vars-files.ts";
import { renderWithoutHost } from "./render-without-host.ts";

/** A play, as far as tags see it. */
export interface TaggedPlay {
  readonly run: RunState;
  readonly play: Play;
  readonly playVars: ReadonlyMap<string, Variable>;
  readonly publicRoles: readonly RoleInUse[];
}

/** By --tags and --skip-tags. They do not concern handlers: what was changed is put to use. */
export const hasChosenTags = (play: TaggedPlay, around: StatementContext, statement: Inherited): boolean =>
  around.handlers || isChosen(tagNames(play, around, statement), play.run.request.tags);

export function tagNames(
  play: TaggedPlay,
  around: StatementContext,
  statement: Inherited,
): readonly string[] {
  const tags = tagsOf(around, statement);
  if (tags.every((tag) => typeof tag === "string")) return tags;
  const names = (tag: Tag): readonly string[] =>
    typeof tag === "string" ? [tag] : rendered(play, tag, around);
  return [...new Set(tags.flatMap(names))];
}

/** Tags that cannot be rendered are an error before anything is done, whether tags were asked for or not. */
export function checkTags(
  play: TaggedPlay,
  around: StatementContext,
  statements: readonly Statement[],
): readonly Statement[] {
  for (const statement of statements) {
    tagNames(play, around, statement);
    if (statement.kind !== "block") continue;
    const inner = [...statement.block, ...statement.rescue, ...statement.always];
    checkTags(play, enterBlock(around, statement), inner);
  }
  return statements;
}

function rendered(play: TaggedPlay, tag: ScalarNode, around: StatementContext): readonly string[] {
  const values = [tagValue(play, tag, around)].flat();
  const names = values.filter((value) => typeof value !== "object").map(String);
  if (names.length === values.length) return names.filter((name) => name !== "");
  throw new ProvisionError({
    code: "bad-argument",
    action: "render tags",
    state: `${tag.value} is ${JSON.stringify(values.find((value) => typeof value === "object"))}`,
    span: tag.span,
    why: "a tag is a name, or a list of names",
  });
}

function tagValue(play: TaggedPlay, tag: ScalarNode, around: StatementContext): JsonValue {
  const { openVault, environment } = play.run.request;
  try {
    const scope = scopeOfTags(play, around);
    return render(tag, { scope, searchPath: [play.play.baseDir], openVault, env: environment.env });
  } catch (error) {
    if (!(error instanceof ProvisionError) || error.code !== "undefined-variable") throw error;
    const { code, state, span, cause } = error;
    const why =
      "tags choose tasks before any host is looked at: they see the play's own variables, those of its roles, and -e";
    throw new ProvisionError({ code, action: "render tags", state, span: span ?? tag.span, why, cause });
  }
}

function scopeOfTags(tagged: TaggedPlay, around: StatementContext): LayeredScope {
  const { includeParams, roles } = around;
  const { run, play, playVars, publicRoles } = tagged;
  // Of one name the last role of the play counts, not the role that the task is in: no task is looked at yet.
  const seen = [...publicRoles.toReversed(), ...roles.toReversed()];
  return new LayeredScope({
    magic: { get: (name) => magicOfPlay({ run, play }, name) ?? magicOfRole(around, name), keys: () => [] },
    extraVars: run.request.extraVars,
    includeParams: includeParams.toReversed(),
    roleVars: seen.flatMap(({ role, vars }) => [
      layerOf(role.vars, `vars of role ${role.name}`),
      layerOf(vars, `vars beside role ${role.name}`),
    ]),
    varsFiles: varsFilesOf(tagged),
    varsPrompt: playVars,
    playVars: [layerOf(play.vars, "play vars")],
    roleDefaults: seen.map(({ role }) => layerOf(role.defaults, `defaults of role ${role.name}`)),
  });
}

const keptFiles = new WeakMap<TaggedPlay, readonly ReadonlyMap<string, Variable>[]>();

/** The play's vars_files, the last one first. */
function varsFilesOf(tagged: TaggedPlay): readonly ReadonlyMap<string, Variable>[] {
  const known = keptFiles.get(tagged);
  if (known !== undefined) return known;
  const { run, play } = tagged;
  const files = play.varsFiles.flatMap((node) => {
    try {
      const names = [renderWithoutHost(run, play, node)].flat().map(String);
      return [readFirstVarsFile(tagged, names, node.span)];
    } catch (error) {
      // Only a host knows the file's name: as in Ansible, tags do without that file.
      if (error instanceof ProvisionError && error.code === "undefined-variable") return [];
      throw error;
    }
  });
  keptFiles.set(tagged, files.reverse());
  return files;
}
