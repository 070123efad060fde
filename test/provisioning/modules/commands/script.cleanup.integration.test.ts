import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { compileStep } from "../../../../src/provisioning/host-scripts/steps/compile-step.ts";
import type { ModuleContext } from "../../../../src/provisioning/module-kit/module.ts";
import { loadModule } from "../../../../src/provisioning/modules/index.ts";
import { shells } from "../../host-scripts/shells.ts";
import { fileSource, localFacts } from "../local-host.ts";

let folder = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "provision-rest-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function stepOf(name: string, given: JsonObject, source: string) {
  const module = await loadModule(name);
  if (module.kind !== "host") throw new Error(`"${name}" does not act on a host`);
  const args: unknown = module.args.parse(given);
  const context: ModuleContext = {
    host: "here",
    facts: localFacts(folder),
    check: false,
    diff: false,
    now: 0,
    round: 0,
    elapsedMs: 0,
    sources: { src: fileSource(Buffer.from(source)) },
  };
  const plan = module.plan(args, { needless: undefined }, context);
  const [step] = plan.steps;
  if (step?.do !== "run") throw new Error("there is nothing to run");
  return compileStep(step);
}

describe.each(shells)("with $name as the shell", ({ argv: [program, ...words] }) => {
  const start = ({ script, stdin }: { script: string; stdin?: Uint8Array }) => {
    const env = { ...process.env, TMPDIR: folder };
    const child = spawn(program, [...words, "-c", script], {
      detached: true,
      stdio: ["pipe", "ignore", "ignore"],
      env,
    });
    child.stdin.end(stdin);
    return child;
  };

  test("the script module's temporary file is private, and is removed when the script is killed", async () => {
    const umask = process.umask(0);
    const child = start(await stepOf("script", { cmd: "a.sh" }, "#!/bin/sh\nsleep 30\n"));
    process.umask(umask);
    while (readdirSync(folder).every((name) => (statSync(join(folder, name)).mode & 0o100) === 0))
      await sleep(2);
    const [file = ""] = readdirSync(folder);
    expect(statSync(join(folder, file)).mode & 0o777).toBe(0o700);
    await sleep(50);
    process.kill(-(child.pid ?? 0), "SIGTERM");
    await once(child, "close");
    await vi.waitFor(() => expect(readdirSync(folder)).toEqual([]), { timeout: 40_000 });
  });

  test("the script module's temporary file is removed when the script fails", async () => {
    const child = start(await stepOf("script", { cmd: "a.sh" }, "#!/bin/sh\nexit 3\n"));
    const [code] = (await once(child, "close")) as [number];
    expect(code).toBe(3);
    expect(readdirSync(folder)).toEqual([]);
  });
});
