/**
 * Whether anything in a play, or in a later one, may mention facts. Then they are asked for at its start. Where a mention is
 * overlooked, the fact is gathered when it is touched, and shows what the play has changed until then.
 */

import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { filesBelow } from "../../../base/files-below.ts";
import type { Play, Role, Statement } from "../../playbook/model.ts";
import { isNoFact } from "../../python/no-facts.ts";
import { inventoryVariables } from "../scope/inventory-variables.ts";
import { flagOf } from "../scope/keyword-values.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";
import { isGatheringChosen } from "./count-gathering.ts";
import { readGatherKeywords } from "./gather-keywords.ts";

/** All variables at once, and facts among them: `hostvars[h] | to_json`, `vars.keys()`, `var: hostvars`. */
const ofAllVariables =
  /\bvarnames\b|\bdiscovered_interpreter_|\bhostvars(?:\[[^\]]*\]|\.\w+)?(?:\s*(?:\||\}\}|%\}|")|\.(?:items|keys|values)\()|\bvars(?:\s*(?:\||\}\}|%\})|\.(?:items|keys|values)\()/;

const mentions = (text: string): boolean =>
  ofAllVariables.test(text) || [...text.matchAll(/\bansible_\w+/g)].some(([name]) => !isNoFact(name));

/** In the text of a play or a role: what these bring is read only at their turn. */
const includesRole = /"kind":"include-role"/;
const includesFile = /"kind":"include-tasks"|"module":"include_vars"/;
const usesTemplate = /"module":"template"|template\\?["'],/;

export function gathersFacts(state: PlayState): boolean {
  const { play, run, batch, around } = state;
  const [first] = batch;
  if (first === undefined) return false;
  const point = { play: state, host: first, around };
  const isOwn = run.request.isOwnPlay?.(state) === true;
  if (!isOwn && !play.isAdHoc && !isGatheringChosen(state)) return false;
  if (play.gatherFacts !== undefined) return flagOf(play.gatherFacts, point);
  return run.request.gathersExplicitly !== true || isOwn;
}

/** Of a play that gathers on these hosts. */
export function wantsFacts(state: PlayState, batch: readonly HostState[]): boolean {
  const { play, run } = state;
  if (batch.length === 0) return false;
  readGatherKeywords(state, batch);
  for (const host of batch) host.gathersOnDemand = true;
  if (run.request.factCache !== undefined) return true;
  // A later play may gather none, or read those of these hosts: it must get them as they were before this one.
  const plays = run.request.playbooks.flatMap((playbook) => playbook.plays);
  if ([play, ...plays.slice(plays.indexOf(play) + 1)].some(playWants)) return true;
  const ofHosts = batch.flatMap(({ name }) => [...inventoryVariables(run, name, [play.baseDir]).values()]);
  if (mentions(textOf([run.request.extraVars, ...new Set(ofHosts)]))) return true;
  return [...run.inventory.groups.values(), ...run.inventory.hosts.values()].some(({ vars }) =>
    mentions(textOf([...vars.values()])),
  );
}

const kept = new WeakMap<object, boolean>();

function playWants(play: Play): boolean {
  const known = kept.get(play);
  if (known !== undefined) return known;
  const text = textOf(play);
  const wants =
    mentions(text) ||
    includesRole.test(text) ||
    includesFile.test(text) ||
    play.varsFiles.length > 0 ||
    rolesOrTemplatesWant(play, text);
  kept.set(play, wants);
  return wants;
}

function rolesOrTemplatesWant(play: Play, playText: string): boolean {
  const used = play.roles.map(({ role }) => role);
  const statements = [play.preTasks, play.tasks, play.postTasks, ...used.map(({ tasks }) => tasks)];
  const imported = statementsIn(statements.flat()).flatMap(
    (each) => (each.kind === "block" && each.role) || [],
  );
  const roles = [...new Set([...used, ...imported])];
  if (roles.some(roleWants)) return true;
  // A role finds the playbook's templates too.
  const text = playText + roles.map(textOfRole).join("");
  return (
    usesTemplate.test(text) &&
    [...textsIn(play.baseDir, "templates"), ...textsNamed(play.baseDir, text)].some(mentions)
  );
}

const statementsIn = (statements: readonly Statement[]): readonly Statement[] =>
  statements.flatMap((each) =>
    each.kind === "block" ? [each, ...statementsIn([...each.block, ...each.rescue, ...each.always])] : each,
  );

/** Tasks that the user of a role names may lie anywhere. */
const isHook = (each: Statement): boolean =>
  each.kind === "include-tasks" &&
  each.file.kind === "scalar" &&
  /^\{\{.*\}\}(?:$|\/)/.test(String(each.file.value));

const textOfRole = ({ tasks, handlers, defaults, vars }: Role): string =>
  textOf({ tasks, handlers, defaults, vars });

function roleWants(role: Role): boolean {
  const known = kept.get(role);
  if (known !== undefined) return known;
  const text = textOfRole(role);
  const folders = ["templates", ...(includesFile.test(text) ? ["tasks", "vars"] : [])];
  const wants =
    mentions(text) ||
    includesRole.test(text) ||
    statementsIn(role.tasks).some(isHook) ||
    (usesTemplate.test(text) && textsNamed(role.dir, text).some(mentions)) ||
    folders.some((name) => textsIn(role.dir, name).some(mentions));
  kept.set(role, wants);
  return wants;
}

/** Text of all scalars. Each role is looked at by itself. */
function textOf(value: unknown): string {
  return JSON.stringify(value, (key, part: unknown) => {
    if (key === "span" || key === "origin" || key === "role" || key === "baseDir") return undefined;
    return part instanceof Map ? [...part.values()] : part;
  });
}

const templateLimitBytes = 1 << 20;

function textsIn(dir: string, name: string): string[] {
  const folder = join(dir, name);
  try {
    return filesBelow(folder).map((file) => readFileSync(file, "utf8").slice(0, templateLimitBytes));
  } catch {
    // There is no such folder.
    return [];
  }
}

/** Templates need not lie in templates/. Of `files/{{ item }}.j2` and `files/*.j2` the folder is known. */
function textsNamed(dir: string, text: string): string[] {
  const names = new Set(text.match(/[\w./-]+/g)?.filter((word) => /[./]/.test(word)));
  const places = (name: string) => [
    join(dir, name),
    ...(name.startsWith("../") ? [join(dir, "tasks", name)] : []),
  ];
  return [...names].flatMap(places).flatMap((path) => {
    try {
      const files = path.endsWith("/")
        ? filesBelow(path, { depth: 1 }).filter((file) => file.endsWith(".j2"))
        : [path];
      return files.flatMap((file) => {
        const stats = statSync(file, { throwIfNoEntry: false });
        return stats?.isFile() && stats.size <= templateLimitBytes ? readFileSync(file, "utf8") : [];
      });
    } catch {
      // The word names no file that we may read.
      return [];
    }
  });
}
