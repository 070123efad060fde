/**
 * Whether anything in a play, or in a later one, may mention facts. Then they are asked for at its start. Where a mention is
 * overlooked, the fact is gathered when it is touched, and shows what the play has changed until then.
 */

import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { filesBelow } from "../../../base/files-below.ts";
import type { Play } from "../../playbook/model.ts";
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

interface RoleLike {
  readonly dir: string;
  readonly tasks: unknown;
  readonly handlers: unknown;
  readonly defaults: unknown;
  readonly vars: unknown;
}

const kept = new WeakMap<object, boolean>();

function playWants(play: Play): boolean {
  const known = kept.get(play);
  if (known !== undefined) return known;
  const { roles, ...own } = play;
  const text = textOf(own);
  const wants =
    mentions(text) ||
    includesRole.test(text) ||
    includesFile.test(text) ||
    play.varsFiles.length > 0 ||
    (usesTemplate.test(text) &&
      [...textsIn(play.baseDir, "templates"), ...textsNamed(play.baseDir, text)].some(mentions)) ||
    roles.some(({ role, ...invocation }) => mentions(textOf(invocation)) || roleWants(role));
  kept.set(play, wants);
  return wants;
}

function roleWants(role: RoleLike): boolean {
  const known = kept.get(role);
  if (known !== undefined) return known;
  const { tasks, handlers, defaults, vars } = role;
  const text = textOf({ tasks, handlers, defaults, vars });
  const folders = ["templates", ...(includesFile.test(text) ? ["tasks", "vars"] : [])];
  const wants =
    mentions(text) ||
    includesRole.test(text) ||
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

/** Templates need not lie in templates/. */
function textsNamed(dir: string, text: string): string[] {
  const names = new Set(text.match(/[\w./-]+/g)?.filter((word) => word.includes(".")));
  return [...names].flatMap((name) => {
    try {
      const stats = statSync(join(dir, name));
      return stats.isFile() && stats.size <= templateLimitBytes ? readFileSync(join(dir, name), "utf8") : [];
    } catch {
      // The word names no file that we may read.
      return [];
    }
  });
}
