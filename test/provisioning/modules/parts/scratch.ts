/** A folder for one test, in which scripts run by real sh, with programs of the test's own first on their PATH. */
import { spawnSync } from "node:child_process";
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";
import type { Step } from "../../../../src/provisioning/host/step.ts";

type Texts = Readonly<Record<string, string>>;
interface Script {
  readonly sh: string;
  readonly args: readonly string[];
}

/** `programs`: name → sh. They can use $T, the folder. */
export function scratch(programs: Texts = {}) {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), "provision-scratch-")));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const at = (name: string) => join(dir, name);
  const read = (name: string) => readFileSync(at(name), "utf8");
  const put = (name: string, text: string, mode = 0o644) => {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text, { mode });
  };
  const program = (path: string, sh: string, name = path) =>
    put(path, `#!/bin/sh\n(IFS='|'; printf '%s\\n' "${name}|$*" >>"$T/calls")\n${sh}\n`, 0o755);
  for (const name of ["bin", "tmp"]) mkdirSync(at(name));
  for (const [name, sh] of Object.entries(programs)) program(`bin/${name}`, sh, name);
  const env: Record<string, string> = {
    PATH: `${at("bin")}:/usr/bin:/bin`,
    T: dir,
    HOME: dir,
    TMPDIR: at("tmp"),
    LC_ALL: "C",
    TZ: "UTC",
  };
  const run = (argv: readonly string[], input?: Uint8Array) => {
    const { status, stdout, stderr } = spawnSync("/bin/sh", ["-c", 'umask 22; exec "$@"', "sh", ...argv], {
      cwd: dir,
      env,
      input,
      encoding: "utf8",
      timeout: 20_000,
    });
    return { code: status, out: stdout, err: stderr };
  };
  const ask = (script: Script | undefined) =>
    run(["/bin/sh", "-c", script?.sh ?? "exit 99", "sh", ...(script?.args ?? [])]);
  const shown = (path: string): string => {
    const stat = lstatSync(at(path));
    if (stat.isSymbolicLink()) return `-> ${readlinkSync(at(path))}`;
    return `${(stat.mode & 0o7777).toString(8)}${stat.isFile() ? ` ${read(path)}` : ""}`;
  };
  const below = (folder: string): readonly string[] =>
    readdirSync(at(folder), { withFileTypes: true }).flatMap((each) => [
      each.name,
      ...(each.isDirectory() ? below(`${folder}/${each.name}`).map((name) => `${each.name}/${name}`) : []),
    ]);
  const listed = (folder: string, show: (path: string) => string) =>
    Object.fromEntries(below(folder).map((name) => [name, show(`${folder}/${name}`)]));
  return {
    dir,
    at,
    read,
    put,
    program,
    env,
    run,
    ask,
    shown,
    /** Sets the scene. */
    sh(sh: string): string {
      const { code, out, err } = run(["/bin/sh", "-ec", sh]);
      if (code !== 0) throw new Error(`${sh}: ${err}`);
      return out;
    },
    act(step: Step | undefined) {
      if (step?.do !== "run") throw new Error("this step runs nothing");
      return run(step.argv, step.stdin);
    },
    /** The script with the machine's own folders moved into this one. */
    moved: (sh: string) =>
      sh.replaceAll(/\/(?:usr\/sbin|usr\/bin|var|proc|etc)\/(?!self)/g, (top) => dir + top),
    /** Of the machine's programs only these are left. */
    only(...names: readonly string[]) {
      for (const name of ["sh", ...names])
        symlinkSync(existsSync(`/usr/bin/${name}`) ? `/usr/bin/${name}` : `/bin/${name}`, at(`bin/${name}`));
      env.PATH = at("bin");
    },
    /** Of the test's programs, with "|" between the words. */
    calls: () => (existsSync(at("calls")) ? read("calls").trimEnd().split("\n") : []),
    /** Name → mode and text, or where it leads. */
    tree: (folder: string) => listed(folder, shown),
    owners: (folder: string) =>
      listed(folder, (path) => `${lstatSync(at(path)).uid}:${lstatSync(at(path)).gid}`),
  };
}

export const silent = { code: 0, out: "", err: "" };
export const printed = (...lines: readonly string[]) => ({ ...silent, out: `${lines.join("\n")}\n` });
export const whyNo = (...programs: readonly string[]) =>
  programs.some((name) => !existsSync(`/usr/bin/${name}`)) && `they need ${programs.join(", ")}`;
