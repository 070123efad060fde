/** Tests tab completion by typing into real shells. */
import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { packageRoot, provision } from "../../../support/provision.ts";
import { because } from "../../../support/skip-reasons.ts";

let dir = "";
beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), "provision-completion-"));
  writeFileSync(join(dir, "inventory.ini"), "[db]\ndb1\nsolo\n");
  writeFileSync(join(dir, "site.yml"), "- hosts: all\n");
  // In a clone, completion uses the bundle but never builds it.
  await provision(["--version"], { timeoutMs: 60_000 });
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

interface RealShell {
  readonly name: string;
  readonly command: string;
  readonly load: string;
}
const realShells: readonly RealShell[] = [
  { name: "bash", command: "bash --norc --noprofile -i", load: 'eval "$(provision completion bash)"' },
  {
    name: "zsh",
    command: "zsh -f -i",
    load: 'autoload -U compinit; compinit -u -D; eval "$(provision completion zsh)"',
  },
  { name: "fish", command: "fish --no-config -i", load: "provision completion fish | source" },
];

/** Types a line and Tab, waits for `wanted`, and returns the terminal output from the typing on. */
function typedInto({ command, load }: RealShell, line: string, wanted: string): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const child = spawn("script", ["--quiet", "--command", `stty columns 200; ${command}`, "/dev/null"], {
    cwd: dir,
    env: {
      ...process.env,
      HOME: dir,
      TERM: "xterm",
      SHELL: "/bin/sh",
      PATH: `${packageRoot}:${process.env["PATH"]}`,
    },
    stdio: ["pipe", "pipe", "inherit"],
    timeout: 30_000,
  });
  let shown = "";
  let isLoaded = false;
  let isDone = false;
  child.stdout.setEncoding("utf8").on("data", (part: string) => {
    shown += part;
    if (!isLoaded && shown.includes("load-ed")) {
      isLoaded = true;
      shown = "";
      child.stdin.write(`${line}\t`);
    } else if (!isDone && isLoaded && stripVTControlCharacters(shown).includes(wanted)) {
      isDone = true;
      // Ctrl-U clears the line.
      child.stdin.write("\u0015exit\r");
    }
  });
  child.on("error", reject);
  child.on("close", () => resolve(stripVTControlCharacters(shown)));
  // The quotes keep the echoed input from matching the printed marker.
  child.stdin.write(`${load}; echo load-''ed\r`);
  return promise;
}

describe.each(realShells)("in $name", (shell) => {
  const isMissing = spawnSync(shell.name, ["--version"]).status !== 0;
  test.skipIf(because(isMissing && `the package ${shell.name} is not installed`)).each([
    ["provision restart zoo", "provision restart zookeeper"],
    ["provision exec so", "provision exec solo"],
    ["provision inventory.ini --limit=so", "provision inventory.ini --limit=solo"],
    ["provision exec db:so", "provision exec db:solo"],
    // If the program offers nothing, the shell completes file names.
    ["provision inventory.ini sit", "provision inventory.ini site.yml"],
  ])(
    "pressing Tab completes a partly typed service, host or file name (line: %s)",
    async (line, completed) => {
      expect(await typedInto(shell, line, completed)).toContain(completed);
    },
  );
});
