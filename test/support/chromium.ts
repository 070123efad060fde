/** A real browser, controlled through its debugging pipe. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { type DisplaySettings, Page } from "./chromium-page.ts";
import { killOnParentExit } from "./kill-on-parent-exit.ts";

export const whyNoChromium: string | undefined =
  spawnSync("chromium", ["--version"]).status === 0 ? undefined : "chromium is not installed";

const options = [
  "--headless",
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--remote-debugging-pipe",
];

interface Reply {
  readonly id?: number;
  readonly result?: Readonly<Record<string, unknown>>;
  readonly error?: { readonly message: string };
  readonly method?: string;
  readonly params?: { readonly type?: string; readonly errorText?: string };
  readonly sessionId?: string;
}

/** Chromium aborts the connections that it is opening whenever the machine gets an address, as each new container's link does. */
const isAbortedLoad = ({ method, params }: Reply): boolean =>
  method === "Network.loadingFailed" &&
  params?.errorText === "net::ERR_NETWORK_CHANGED" &&
  ["Document", "Script", "Stylesheet"].includes(params.type ?? "");

export class Browser {
  readonly #process: ChildProcess;
  readonly #profile: string;
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  #lastId = 0;
  #shown: unknown;

  /** `hosts`: maps host names to addresses, such as `{"*.example": "127.0.0.1"}`. */
  constructor(hosts: Readonly<Record<string, string>>) {
    this.#profile = mkdtempSync(join(tmpdir(), "chromium-"));
    const rules = Object.entries(hosts).map(([name, address]) => `MAP ${name} ${address}`);
    const argv = [...options, `--user-data-dir=${this.#profile}`, `--host-resolver-rules=${rules.join(",")}`];
    this.#process = spawn("chromium", argv, { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"] });
    killOnParentExit(this.#process);
    let held = "";
    (this.#process.stdio[4] as Readable).setEncoding("utf8").on("data", (text: string) => {
      const messages = (held + text).split("\0");
      held = messages.pop() ?? "";
      for (const message of messages) this.#hear(JSON.parse(message) as Reply);
    });
  }

  /** Opens a page and waits until it is ready. Returns its text, or the result of `script` if one is given. */
  async read(url: string, isReady: (text: string) => boolean, script?: string): Promise<unknown> {
    const page = await this.open(url);
    const text = await page.until(isReady);
    return script === undefined ? text : await page.run(script);
  }

  /** Opens a new tab and closes the previous one, which would otherwise keep polling. */
  async open(url: string, look: DisplaySettings = {}): Promise<Page> {
    const { targetId } = await this.#call("Target.createTarget", { url: "about:blank" });
    if (this.#shown !== undefined) await this.#call("Target.closeTarget", { targetId: this.#shown });
    this.#shown = targetId;
    const { sessionId } = await this.#call("Target.attachToTarget", { targetId, flatten: true });
    const page = new Page((method, params) => this.#call(method, params, sessionId));
    await page.call("Network.enable", {});
    await page.look(look);
    await page.go(url);
    return page;
  }

  async close(): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once("exit", resolve));
    await this.#call("Browser.close", {});
    await ended;
    rmSync(this.#profile, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
  }

  #call(method: string, params: object, sessionId?: unknown): Promise<Readonly<Record<string, unknown>>> {
    const id = ++this.#lastId;
    (this.#process.stdio[3] as Writable).write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, ({ result, error }) =>
        error === undefined ? resolve(result ?? {}) : reject(new Error(`${method}: ${error.message}`)),
      );
    });
  }

  #hear(reply: Reply): void {
    if (isAbortedLoad(reply)) this.#call("Page.reload", {}, reply.sessionId).catch(() => undefined);
    if (reply.id === undefined) return;
    this.#waiting.get(reply.id)?.(reply);
    this.#waiting.delete(reply.id);
  }
}
