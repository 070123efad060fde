/**
 * Starts the far end of rsync in a shell of the task's user. Where sudo grants no shell, the login user runs `sudo rsync`
 * instead, as Ansible always does: many a sudoers file allows just that. It comes second, as it can be given no password,
 * and links on the way are then looked at only as far as the login user sees.
 */
import { isErrorOf, type ProvisionError } from "../../../base/errors.ts";
import { decodeHostText } from "../../../base/host-text.ts";
import { shellQuote, shellWords } from "../../../base/shell-quote.ts";
import { type Become, becomeWords } from "../../transport/become-methods.ts";
import type { Program, ProgramScript } from "../../transport/session.ts";

type Start = (script: ProgramScript, become: Become | null) => Promise<Program>;

export class FarRsync {
  readonly #start: Start;
  readonly #become: Become | null;
  #refusal: ProvisionError | undefined;

  constructor(start: Start, become: Become | null) {
    this.#start = start;
    this.#become = become;
  }

  /** `scriptOf` is given what has to stand before the command of rsync. The program is ready. */
  async start(scriptOf: (sudo: string) => string): Promise<Program> {
    const become = this.#become;
    if (become?.method !== "sudo") return this.#ready(scriptOf(""), become);
    if (this.#refusal === undefined) {
      try {
        return await this.#ready(scriptOf(""), become);
      } catch (error) {
        if (!isErrorOf(error, "become-failed")) throw error;
        this.#refusal = error;
      }
    }
    const sudo = [...becomeWords(become.exe ?? "sudo"), "-n", "-u", become.user, "--"];
    return this.#ready(scriptOf(`${shellWords(sudo)} `), null);
  }

  /** Where sudo has not run rsync either, the first refusal says best what is wrong. */
  async throwIfRefused(far: Program): Promise<void> {
    if (this.#refusal === undefined) return;
    const code = await far.code();
    const said = decodeHostText(far.stderr);
    if ((code === 1 || code === 127) && /sudo|^Sorry, /m.test(said) && !/\brsync(?: error)?: /.test(said))
      throw this.#refusal;
  }

  async #ready(text: string, become: Become | null): Promise<Program> {
    const program = await this.#start({ script: `exec sh -c ${shellQuote(text)}` }, become);
    await program.ready;
    return program;
  }
}
