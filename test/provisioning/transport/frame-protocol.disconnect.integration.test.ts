/** Processes that still write to a step's output after the connection is lost. */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { encodeMessage, shellPreamble } from "../../../src/provisioning/transport/frame-protocol.ts";
import { limits } from "../../../src/provisioning/transport/limits.ts";
import { step } from "./session-helpers.ts";

const writerSh = (command: string): string =>
  `echo ready; until [ -e cut ] || [ ! -e fate ]; do sleep 0.02; done; ${command} && echo lives >fate || echo ends >fate`;
const floodSh = writerSh(`head -c ${2 * limits.frameOutputBytes} /dev/zero`);
/** The step ends when its subshell exits, shortly after its end mark. */
const daemonSh = `(while kill -0 $_j 2>/dev/null; do sleep 0.02; done; ${floodSh}) 2>&1 &`;

test.each([
  ["a daemon", "lives", step(daemonSh)],
  ["a daemon started by a step with stdin", "lives", step(daemonSh, { stdin: Buffer.from("x") })],
  ["a step that still runs", "lives", step(writerSh("seq 200000"))],
  ["a step that writes to stderr", "lives", step(writerSh("seq 200000 >&2"))],
  ["a step that floods its output", "ends", step(floodSh)],
])(
  "after the connection is lost, only a process that floods its output is stopped (process: %s, outcome: %s)",
  async (_who, fate, frame) => {
    const cwd = mkdtempSync(join(tmpdir(), "provision-left-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, "fate"), "");
    const shell = spawn("sh", { cwd });
    const parts = encodeMessage([frame], 1, true).filter((part) => part instanceof Uint8Array);
    shell.stdin.end(Buffer.concat([Buffer.from(shellPreamble("nonce")), ...parts]));
    // Leaving the loop closes the stream.
    for await (const said of shell.stdout) if (String(said).includes("ready")) break;
    shell.stderr.destroy();
    writeFileSync(join(cwd, "cut"), "");
    await expect.poll(() => readFileSync(join(cwd, "fate"), "utf8")).toBe(`${fate}\n`);
  },
);
