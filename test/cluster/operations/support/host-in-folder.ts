/** Runs the script of a look by a real sh, on a host whose files lie in a folder and whose programs are played. */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { testFolder } from "../../../scheduler/disk-watch.ts";

const real =
  "sh bash cat sed grep awk head tail tr cut sort find stat readlink realpath sha256sum base64 cmp xargs test";

export interface HostInFolder {
  /** By their paths. `-> PATH` is a link. */
  readonly files: Readonly<Record<string, string>>;
  /** By their names, in sh. */
  readonly programs: Readonly<Record<string, string>>;
}

export function hostInFolder({ files, programs }: HostInFolder) {
  const root = realpathSync(testFolder());
  const inside = (text: string): string =>
    text.replaceAll(/(?<![\w}*./-])\/(?:etc|proc|run|sys|opt|var|usr|sbin)\b/g, (path) => root + path);
  const put = (path: string, text: string): void => {
    mkdirSync(dirname(root + path), { recursive: true });
    if (text.startsWith("-> ")) symlinkSync(inside(text.slice(3)), root + path);
    else writeFileSync(root + path, inside(text), { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  };
  for (const [path, text] of Object.entries(files)) put(path, text);
  put("/told", "");
  put("/bin/timeout", `#!/bin/sh\nexport limit="$1 s: "; shift; exec "$@"`);
  for (const [name, body] of Object.entries(programs))
    put(`/bin/${name}`, `#!/bin/sh\nprintf '%s\\n' "\${limit}${name} $*" >>"$TOLD"\n${body}\n`);
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  for (const name of real.split(" ")) {
    const found = folders.map((folder) => join(folder, name)).find((file) => existsSync(file));
    symlinkSync(found ?? name, `${root}/bin/${name}`);
  }
  const outside = (text: string): string => text.replaceAll(root, "");

  /** What it prints, by sections; and what the played programs were told, each behind its time limit, sorted. */
  async function run(script: string) {
    const env = { PATH: `${root}/bin`, TOLD: `${root}/told` };
    const { stdout } = await promisify(execFile)("/bin/sh", ["-c", inside(script)], { env, cwd: root });
    const [, ...parts] = outside(stdout).split(`\n${stdout.slice(0, stdout.indexOf("\n"))} `);
    const sections: Record<string, string | undefined> = Object.fromEntries(
      parts.map((part) => [part.slice(0, part.indexOf("\n")), part.slice(part.indexOf("\n")).trim()]),
    );
    const told = outside(readFileSync(env.TOLD, "utf8")).split("\n");
    return { sections, told: [...new Set(told.map((line) => line.trim()).filter(Boolean))].sort() };
  }
  return { root, run };
}
