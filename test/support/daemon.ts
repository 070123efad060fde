/** Runs one of Provision's daemons as a real process, as systemd would. */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { daemonBundle } from "./daemon-bundle.ts";
import { killOnParentExit } from "./kill-on-parent-exit.ts";

const src = join(import.meta.dirname, "../../src");

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

interface Options {
  /** Code that runs in the daemon before it starts. */
  readonly preload?: string;
  readonly etc?: string;
  /** The daemon bundle to run. */
  readonly bundle?: string;
  readonly env?: NodeJS.ProcessEnv;
}

export class DaemonUnderTest {
  readonly process: ChildProcess;
  readonly ended: Promise<Ended>;
  output = "";
  readonly #listeners = new Set<() => void>();

  constructor(name: string, flags: readonly string[], { preload, etc, bundle, env }: Options = {}) {
    const before =
      preload === undefined ? [] : ["--import", `data:text/javascript,${encodeURIComponent(preload)}`];
    const source = join(src, name === "standalone" ? "main.ts" : "cluster/runtime/daemon-main.ts");
    // With a preload, the sources run instead of the bundle, because the preload may hook the loading of individual
    // modules.
    const entry = bundle ?? (name === "standalone" || preload !== undefined ? source : daemonBundle());
    this.process = spawn(process.execPath, [...before, entry, name, ...flags], {
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, ...env, PROVISION_ETC: etc ?? "/nonexistent" },
    });
    killOnParentExit(this.process);
    for (const stream of [this.process.stdout, this.process.stderr])
      stream?.setEncoding("utf8").on("data", (text: string) => {
        this.output += text;
        for (const listener of this.#listeners) listener();
      });
    this.ended = new Promise((resolve) => {
      this.process.once("close", (code, signal) => resolve({ code, signal }));
    });
  }

  /** Resolves when the daemon's output contains `words`. Rejects if it exits first. */
  async says(words: string | RegExp): Promise<void> {
    const isSaid = (): boolean =>
      typeof words === "string" ? this.output.includes(words) : words.test(this.output);
    const said = new Promise<void>((resolve) => {
      const look = (): void => void (isSaid() && resolve());
      this.#listeners.add(look);
      look();
    });
    const ended = this.ended.then(({ code }) => {
      if (!isSaid()) throw new Error(`it ended with ${code}, and never said ${words}:\n${this.output}`);
    });
    await Promise.race([said, ended]);
  }

  async stop(): Promise<Ended> {
    this.process.kill("SIGTERM");
    return await this.ended;
  }
}
