/** A script of ours in a real sh, with a folder for the host's /etc, /proc and so on, and only the programs that it is given. */
import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

export interface MadeUpHost {
  /** By path. A name that ends in "/" is a folder; a text that starts with "->" a link, with "#!" a program. */
  readonly files?: Readonly<Record<string, string>>;
  /** By name, their sh. They stand in sbin, which the login's PATH lacks. */
  readonly programs?: Readonly<Record<string, string>>;
  /** Those of this machine's small tools that it does not have. */
  readonly without?: readonly string[];
}

const tools = "awk cat date env grep head id ls readlink sed sha256sum stat timeout uname".split(" ");
const systemPath =
  /(?<![\w*])(?=\/(?:etc|proc|sys|run|dev|sbin|var|usr|lib|\.dockerenv))(?!\/dev\/null|\/proc\/self(?!\/mountinfo))/g;

/** It starts in the host's top folder. `calls` are those of its `programs`. */
export function runOn({ files = {}, programs = {}, without = [] }: MadeUpHost, script: string) {
  const root = mkdtempSync(join(tmpdir(), "provision-host-"));
  const put = (path: string, text: string): void => {
    mkdirSync(root + (path.endsWith("/") ? path : dirname(path)), { recursive: true });
    if (text.startsWith("->")) symlinkSync(text.slice(2), root + path);
    else if (!path.endsWith("/"))
      writeFileSync(root + path, text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  };
  try {
    for (const [path, text] of Object.entries({ "/calls": "", ...files })) put(path, text);
    for (const [name, sh] of Object.entries(programs))
      put(`/usr/sbin/${name}`, `#!/bin/sh\nprintf '%s\\n' "${name} $*" >>'${root}/calls'\n${sh}\n`);
    for (const name of tools.filter((each) => !(each in programs) && !without.includes(each)))
      put(`/bin/${name}`, `->${existsSync(`/usr/bin/${name}`) ? "/usr" : ""}/bin/${name}`);
    const ran = spawnSync("/bin/sh", ["-c", script.replace(systemPath, root)], {
      cwd: root,
      env: { PATH: `${root}/bin`, HOME: "/home/ann" },
      timeout: 20_000,
    });
    const inHost = (bytes: Buffer) => Buffer.from(bytes.toString("latin1").replaceAll(root, ""), "latin1");
    const calls = String(inHost(readFileSync(`${root}/calls`)))
      .split("\n")
      .slice(0, -1);
    return { stdout: inHost(ran.stdout), stderr: inHost(ran.stderr), calls };
  } finally {
    rmSync(root, { recursive: true });
  }
}

export const program = (sh = ""): string => `#!/bin/sh\n${sh}\n`;
