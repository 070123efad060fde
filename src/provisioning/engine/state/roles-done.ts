/** Which hosts of a play have been through which roles. */

import type { HostState } from "./host-state.ts";
import type { PlayState, RoleState } from "./play-state.ts";
import type { StatementContext } from "./statement-context.ts";

/** The host has done a task of the role around it. */
export function noteRole(play: PlayState, { roles, handlers }: StatementContext, host: HostState): void {
  const once = roles.at(-1)?.once;
  if (once === undefined) return;
  const states = play.roleStates.get(once) ?? new Map<HostState, RoleState>();
  if ((states.get(host) ?? "handled") === "handled")
    play.roleStates.set(once, states.set(host, handlers ? "handled" : "begun"));
}

/**
 * A role is done where a host has reached its end, and has not skipped all of it. A task alone does not say so: it may be
 * a handler that ran before the role, and the next one may fail into a rescue that needs the role again.
 * As in Ansible, such a handler counts at the end. Not so for a use under a `when`, by which Ansible skips the handler too.
 */
export function noteRoleEnd(
  play: PlayState,
  once: string | undefined,
  { hosts, around }: { readonly hosts: readonly HostState[]; readonly around: StatementContext },
): void {
  const states = once === undefined ? undefined : play.roleStates.get(once);
  if (states === undefined) return;
  const doHandlersCount = around.handlers || around.chain.every(({ when }) => when.length === 0);
  for (const host of hosts) {
    const state = host.isActive ? states.get(host) : undefined;
    if (state === "begun" || (state === "handled" && doHandlersCount)) states.set(host, "done");
  }
}

/** Hosts that have not been through this role. */
export function withoutRole(
  play: PlayState,
  once: string | undefined,
  hosts: readonly HostState[],
): readonly HostState[] {
  const states = once === undefined ? undefined : play.roleStates.get(once);
  return states === undefined ? hosts : hosts.filter((host) => states.get(host) !== "done");
}

/** meta: end_role ends one use of a role: its handlers still run, and so does its next use. */
export const hasLeftRole = (play: PlayState, host: HostState, around: StatementContext): boolean =>
  !around.handlers &&
  play.endedRoles.some(
    ({ use, hosts }) => use !== undefined && hosts.has(host) && around.roles.at(-1) === use,
  );
