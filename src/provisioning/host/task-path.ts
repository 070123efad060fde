/**
 * Which programs are looked for in the PATH that a task gives: its commands, and what Ansible's module of that name would
 * look for there (git, pip, tar). A script's own PATH is never the task's, for whoever owns a folder in that one could put
 * a `stat` there. _P is the PATH of a task's commands. _T is what a module's program gets before the script's own PATH,
 * with its colon: it is set only where the two differ.
 */
import { shellQuote } from "../../base/shell-quote.ts";
import type { RunStep } from "./step.ts";
import { tellJobSh } from "./working-folder.ts";

export const givePathSh = (path: string): string =>
  `_P=${shellQuote(path)}; export _T=${shellQuote(path === "" ? "" : `${path}:`)}\n`;

/** See `taskPath` of a step. */
export const taskPathSh = `PATH=\${_P-$PATH}; unset _P _T`;

/** Before a module's program, or as a command of its own where nothing else follows. */
export const modulePathSh = "PATH=$_T$PATH";

/** For a script that calls a module's program often, and never by `exec`. Its name must be one that a function can have. */
export const moduleProgramSh = (name: string): string =>
  `[ -z "$_T" ] || ! ${modulePathSh} command -v ${name} >/dev/null || ${name}() { ${modulePathSh} command ${name} "$@"; }`;

const programsOfModules: ReadonlySet<string> = new Set(
  `apt-get apt-mark aptitude chage debconf-set-selections dnf dpkg groupadd groupdel groupmod hostname hwclock ip6tables
  iptables modprobe mount service sysctl systemctl timedatectl ufw umount update-alternatives update-rc.d useradd userdel
  usermod`.split(/\s+/),
);

const pathsSh = {
  itself: `${taskPathSh}; `,
  first: `${modulePathSh}; unset _T; `,
  within: `export _P; ${tellJobSh}; `,
};

/** What stands right before the program of a step. */
export function stepPathSh({ taskPath, argv: [program = ""] }: RunStep): string {
  if (taskPath !== undefined) return pathsSh[taskPath];
  return programsOfModules.has(program) ? pathsSh.first : "";
}

const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** su, and sudo without secure_path, hand on the login's PATH. It stays behind, for hosts whose programs lie elsewhere. */
export const systemFirstSh = `case $PATH in ${systemPath}*) ;; *) export _T="$PATH:"; PATH=${systemPath}:$PATH;; esac`;
