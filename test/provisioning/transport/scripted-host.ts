/** The far end of a shell's channel, whose every word a test gives: what a real sh does is in frames-in-shell.ts. */
import type { Channel, ChannelEvents } from "../../../src/provisioning/transport/channel.ts";

export class ScriptedHost implements Channel {
  written = "";
  isClosed = false;
  hasEndedInput = false;
  /** Each time that its stdout was held, or let go. */
  readonly holds: boolean[] = [];
  #events: ChannelEvents | undefined;

  async write(bytes: Uint8Array): Promise<void> {
    this.written += Buffer.from(bytes).toString("latin1");
  }
  end(): void {
    this.hasEndedInput = true;
  }
  hold(isHeld: boolean): void {
    this.holds.push(isHeld);
  }
  close(): void {
    this.isClosed = true;
  }
  listen(events: ChannelEvents): void {
    this.#events = events;
  }

  out(text: string): void {
    this.#events?.stdout(Buffer.from(text));
  }
  err(text: string): void {
    this.#events?.stderr(Buffer.from(text));
  }
  /** The program has ended. */
  ends(code: number | null, why = "it ended"): void {
    this.#events?.closed(code, why);
  }

  /** The same mark on both streams. */
  marks(words: string): void {
    const nonce = /_n=(\w+)/.exec(this.written)?.[1];
    this.out(`\n${nonce} ${words}\n`);
    this.err(`\n${nonce} ${words}\n`);
  }

  /** Its first word: process 42 of group 40, started at tick 777. */
  greets(word = "provision", printf = "builtin"): void {
    this.marks(`hello 42 40 ${printf} ${word} 777`);
  }

  /** What the line of a program prints once its shell runs, and once it is prepared. */
  get programWords(): { readonly hello: string; readonly go: string } {
    const [hello = "", go = ""] = this.written.match(/(?<=printf '%s\\n' )[0-9a-f]{32}/g) ?? [];
    return { hello: `${hello}\n`, go: `${go}\n` };
  }

  /** The program is prepared, and says this first. */
  goes(text = ""): void {
    this.out(`${this.programWords.hello}${this.programWords.go}${text}`);
  }

  /** The script of that number has ended, and nobody holds its output. */
  finishes(id: number, code = 0): void {
    this.marks(`end ${id} ${code}`);
    this.marks(`clean ${id} 0`);
  }
}
