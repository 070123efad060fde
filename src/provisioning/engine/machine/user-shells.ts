/**
 * The shells on one machine, one for each user who acts. Those of users that tasks become are opened anew after a step
 * that may have changed users, groups or sudo (rule: fresh shells).
 */
import type { Step } from "../../host/step.ts";
import type { Become } from "../../transport/become-methods.ts";
import {
  becomesNonRoot,
  type Frame,
  type FrameResult,
  type Session,
  type Shell,
} from "../../transport/session.ts";
import { limits } from "../api/run-limits.ts";
import { type AccountChange, accountChange, untilAway, wantsUsersAway } from "./account-changes.ts";
import { type ActingUser, actingAsLogin } from "./acting-user.ts";

export interface ShellsOwner {
  session(): Promise<Session>;
  run(actingUser: ActingUser, frames: readonly Frame[]): Promise<readonly FrameResult[]>;
}

export class UserShells {
  readonly #machine: ShellsOwner;
  /** Users whose shells are open, beside the login user. */
  readonly #users = new Set<string>();

  constructor(machine: ShellsOwner) {
    this.#machine = machine;
  }

  async of({ become }: ActingUser): Promise<Shell> {
    const session = await this.#machine.session();
    if (become !== null) this.#users.add(become.user);
    return session.shell(become);
  }

  /** Opens a shell that will be needed. An error is told by the first message that needs it. */
  openEarly(become: Become | undefined): void {
    if (become === undefined) return;
    this.#machine
      .session()
      .then((session) => session.shell(become))
      .catch(() => undefined);
  }

  /** Ends the shells of users whom these steps could not change or remove while a process of theirs runs. */
  async makeWayFor(steps: readonly Step[]): Promise<void> {
    const users = [...this.#users].filter((user) => user !== "root");
    if (users.length === 0 || !wantsUsersAway(steps)) return;
    await this.#retire("possible");
    await this.#machine.run(actingAsLogin, [
      { kind: "ask", script: untilAway(users), timeoutMs: limits.questionTimeoutMs },
    ]);
  }

  async renewAfter(steps: readonly Step[], { become }: ActingUser): Promise<void> {
    if (!becomesNonRoot(become)) await this.#retire(accountChange(steps));
  }

  /** A command may have changed which groups a user is in, but hardly who root is. */
  async #retire(change: AccountChange): Promise<void> {
    const old = [...this.#users].filter((user) => change === "certain" || user !== "root");
    if (change === "none" || old.length === 0) return;
    for (const user of old) this.#users.delete(user);
    const session = await this.#machine.session();
    await session.retireShells(change === "certain" ? "all" : "non-root");
  }
}
