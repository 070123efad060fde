/**
 * Who asks or acts on a machine: a user with an environment. Two of them never share an answer (rule: same
 * question).
 */
import type { Env } from "../../host/step.ts";
import { type Become, usualBecomeMethod } from "../../transport/become-methods.ts";

export interface ActingUser {
  readonly become: Become | null;
  readonly env: Env;
  readonly key: string;
}

export const actingUserOf = (become: Become | null, env: Env): ActingUser => ({
  become,
  env,
  key: JSON.stringify([become?.user ?? null, become?.method, become?.flags, become?.exe, become?.chdir, env]),
});

/** Acts as root, by the task's become method or else by the usual one. It is used to remove what only root may remove. */
export const rootBy = (become: Become | null): ActingUser =>
  actingUserOf(become?.user === "root" ? become : { user: "root", method: usualBecomeMethod }, {});

export const actingAsLogin = actingUserOf(null, {});
