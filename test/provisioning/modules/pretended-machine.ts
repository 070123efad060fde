/**
 * A module's scripts in a real sh, on a machine that is a temporary folder: /etc, /run, /proc and their kin lie in it, and
 * the PATH has only harmless tools and the programs that a test makes up.
 */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll } from "vitest";
import type { JsonObject } from "../../../src/base/json.ts";
import type { Step } from "../../../src/provisioning/host/step.ts";
import { type Answers, type Circumstances, planned } from "./tried.ts";

const all = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "provision-machine-")));
afterAll(() => fs.rmSync(all, { recursive: true, force: true }));

const tools = join(all, "tools");
const harmless =
  "sh cat chmod cmp cut dirname grep head id ls md5sum mkdir mktemp mv nohup readlink rm rmdir sed sha1sum stat tail tr";
fs.mkdirSync(tools);
for (const name of harmless.split(" ")) {
  const places = (process.env["PATH"] ?? "").split(":").map((folder) => join(folder, name));
  fs.symlinkSync(places.find((place) => fs.existsSync(place)) ?? `/bin/${name}`, join(tools, name));
}

/** Text by path. "-> PATH" is a link, "#!…" a program, and a path that ends with a slash a folder. */
export type Files = Readonly<Record<string, string>>;
/** Sh by name. Each call is noted first, with | between its words. */
export type Programs = Readonly<Record<string, string>>;

export function machine(files: Files = {}, programs: Programs = {}, env: Files = {}) {
  const root = fs.mkdtempSync(join(all, "m"));
  const inside = (text: string) =>
    text.replaceAll(
      /(?<![\w./}*])\/(?!proc\/self\/fd)(?=(?:etc|lib|proc|run|sbin|srv|usr|var)\b)/g,
      `${root}/`,
    );
  const outside = (text: Buffer) => text.toString().replaceAll(root, "");
  const noting = Object.entries(programs).map(([name, sh]): [string, string] => [
    `/bin/${name}`,
    `#!/bin/sh\nIFS='|'; printf '%s\\n' "${name}|$*" >>${root}/calls; unset IFS\n${inside(sh)}\n`,
  ]);
  for (const [path, text] of [
    ...Object.entries({ "/calls": "", "/tmp/": "", "/home/": "", ...files }),
    ...noting,
  ]) {
    fs.mkdirSync(path.endsWith("/") ? root + path : dirname(root + path), { recursive: true, mode: 0o755 });
    if (text.startsWith("-> ")) fs.symlinkSync(inside(text.slice(3)), root + path);
    else if (!path.endsWith("/"))
      fs.writeFileSync(root + path, text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }
  const run = ([program = "", ...words]: readonly string[], input: Uint8Array = new Uint8Array()) => {
    // What a script leaves in the background keeps the fourth pipe open, and so is waited for.
    const { status, stdout, stderr } = spawnSync(inside(program), words.map(inside), {
      cwd: root,
      env: { PATH: `${root}/bin:${tools}`, HOME: `${root}/home`, TMPDIR: `${root}/tmp`, ...env },
      input,
      stdio: ["pipe", "pipe", "pipe", "pipe"],
    });
    return { code: status ?? -1, stdout: outside(stdout), stderr: outside(stderr) };
  };
  const read = (path: string) => outside(fs.readFileSync(root + path));
  const act = (step: Step | undefined) => {
    if (step?.do !== "run") throw new Error(`not a step that runs: ${step?.do}`);
    return run(step.argv, step.stdin);
  };
  return {
    root,
    run,
    read,
    act,
    list: (path: string) => fs.readdirSync(root + path),
    calls: () => read("/calls").split("\n").slice(0, -1),
    /** As `planned`, with this machine's answers to the scripts. */
    async ask(name: string, args: JsonObject, answers: Answers = {}, more: Circumstances = {}) {
      const { scripts } = await planned(name, args, answers, more);
      const said = scripts.map(({ sh, args = [] }) => run(["sh", "-c", sh, "sh", ...args]));
      const named = Object.fromEntries(said.map((each, at) => [`script ${at}`, each]));
      return { ...(await planned(name, args, { ...answers, ...named }, more)), said };
    },
  };
}
