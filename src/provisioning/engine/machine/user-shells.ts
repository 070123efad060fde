/**
 * The shells on one machine, one for each user who acts. They are opened anew after a step that may have changed what
 * a new one would begin with (rule: fresh shells).
 */
import type { Step } from "../../host/step.ts";
import { type Become, logsIn } from "../../transport/become-methods.ts";
import {
  becomesNonRoot,
  type Frame,
  type FrameResult,
  type Session,
  type Shell,
  type WhoseShells,
} from "../../transport/session.ts";
import { limits } from "../api/run-limits.ts";
import {
  accountChange,
  cannotBear,
  changesOwnStart,
  listsProcesses,
  untilAway,
  untilLoggedOut,
  wantsUsersAway,
} from "./account-changes.ts";
import { type ActingUser, actingAsLogin } from "./acting-user.ts";
import type { MachineState, Outdated } from "./answer-store.ts";

export interface ShellsOwner {
  session(): Promise<Session>;
  /** Drops what shells have said of homes and variables. */
  forgetSaid(): void;
  run(actingUser: ActingUser, frames: readonly Frame[]): Promise<readonly FrameResult[]>;
}

export class UserShells {
  readonly #machine: ShellsOwner;
  /** Users whose shells are open, beside the login user. */
  readonly #users = new Set<string>();
  /** Those whose shells were sessions of logind. */
  readonly #withSessions = new Set<string>();
  #hasLogins = false;
  #ways: MachineState["ways"] = new Set();
  /** By steps that came another way. They are ended when a shell is next wanted: this way may be closed. */
  readonly #outdated = new Set<WhoseShells>();

  constructor(machine: ShellsOwner) {
    this.#machine = machine;
  }

  /** Another name of the inventory, or another `remote_user`, has shells of its own on the same machine. */
  share({ ways }: MachineState): void {
    this.#ways = ways.add(this.#hear);
  }

  readonly #hear = (outdated: Outdated): void => {
    if (outdated === "all" || outdated === "homes") this.#machine.forgetSaid();
    if (outdated !== "homes") this.#outdated.add(outdated);
  };

  #tellOthers(outdated: Outdated): void {
    for (const hear of this.#ways) if (hear !== this.#hear) hear(outdated);
  }

  async of({ become }: Pick<ActingUser, "become">): Promise<Shell> {
    const session = await this.#machine.session();
    for (const whose of this.#outdated) await this.#retire(whose);
    if (become !== null) this.#users.add(become.user);
    if (become?.method === "machinectl") this.#withSessions.add(become.user);
    this.#hasLogins ||= logsIn(become);
    return session.shell(become);
  }

  /** Opens a shell that will be needed. An error is told by the first message that needs it. */
  openEarly(become: Become | undefined): void {
    if (become !== undefined) this.of({ become }).catch(() => undefined);
  }

  /** Ends the shells of users whom these steps could not change or remove while a process of theirs runs, or would find at work. */
  async makeWayFor(steps: readonly Step[], { become }: ActingUser): Promise<void> {
    // Who acts has a process with Ansible too.
    const users = [...this.#users].filter((user) => user !== "root" && user !== become?.user);
    if (users.length === 0) return;
    const whose = wantsUsersAway(steps) ? "any" : "ours";
    if (whose === "ours" && !listsProcesses(steps)) return;
    await this.#retire("non-root");
    const closing = users.filter((user) => this.#withSessions.has(user) && cannotBear(steps, user));
    const waits = [untilAway(users, whose), ...(closing.length === 0 ? [] : [untilLoggedOut(closing)])];
    await this.#machine.run(actingAsLogin, [
      { kind: "ask", script: waits.join("; "), timeoutMs: limits.questionTimeoutMs },
    ]);
  }

  /** True if a shell of the user who acted may say other things from now on. `isOutdated`: his shell has said so. */
  async renewAfter(
    steps: readonly Step[],
    { become }: ActingUser,
    { isOutdated = false, loginUser = "root" } = {},
  ): Promise<boolean> {
    const change = accountChange(steps);
    if (isOutdated || change === "certain" || changesOwnStart(steps, loginUser)) {
      this.#tellOthers("all");
      await this.#retire("all");
      return true;
    }
    if (wantsUsersAway(steps)) this.#tellOthers("homes");
    if (change === "possible" && !becomesNonRoot(become)) this.#tellOthers("non-root");
    this.#tellOthers("logins");
    // A command may have changed which groups a user is in, but hardly who root is.
    const hasOthers = [...this.#users].some((user) => user !== "root");
    if (change === "possible" && hasOthers && !becomesNonRoot(become)) await this.#retire("non-root");
    // A profile is a program, and may look at anything: Debian's asks whether there is a ~/bin.
    if (this.#hasLogins) await this.#retire("logins");
    return logsIn(become);
  }

  async #retire(whose: WhoseShells): Promise<void> {
    this.#outdated.delete(whose);
    if (whose !== "non-root") this.#hasLogins = false;
    if (whose !== "logins") for (const user of this.#users) if (user !== "root") this.#users.delete(user);
    await (await this.#machine.session()).retireShells(whose);
  }
}
