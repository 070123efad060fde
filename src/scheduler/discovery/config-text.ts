/** What a haproxy.cfg says, found again in its text: whoever wrote its template. */
import { createHash } from "node:crypto";

/** Who is served where: "server NAME", "listen NAME", "use_backend NAME if …", also where a table stands for it. */
export function claimsIn(config: string): ReadonlySet<string> {
  return new Set(
    [...config.matchAll(/^\s*(?:# (?=use_backend))?((?:server|listen) \S+|use_backend .+)/gm)].map(
      ([, claim = ""]) => claim,
    ),
  );
}

/** Where it listens: "*:80", "[fd00::5]:10000". */
export function bindsIn(config: string): readonly string[] {
  return [...config.matchAll(/^\s+bind (\S+:\d+)/gm)].flatMap(([, binds = ""]) => binds.split(","));
}

/** Those of the sections that are not named. */
export function bindsBeside(config: string, names: ReadonlySet<string>): readonly string[] {
  const sections = config.split(/^(?=\S)/m);
  return sections.filter((section) => !names.has(/^\S+ (\S+)/.exec(section)?.[1] ?? "")).flatMap(bindsIn);
}

/** Without the sections that listen in one of these places. */
export function withoutBinds(config: string, binds: Pick<ReadonlySet<string>, "has">): string {
  const sections = config.split(/^(?=\S)/m);
  return sections.filter((section) => !bindsIn(section).some((bind) => binds.has(bind))).join("");
}

export const defaultSocket = "/run/haproxy/admin.sock";
const socketPattern = /^\s+stats socket (\/\S+)/m;

/**
 * The text with a mark of its own, which HAProxy repeats on its statistics socket: so one sees which configuration runs.
 * HAProxy takes any number of `global` sections.
 */
export function marked(config: string): string {
  const text = config.replace(markSection, "").trimEnd();
  const socket = socketPattern.test(text) ? "" : `    stats socket ${defaultSocket} mode 600 level admin\n`;
  const mark = createHash("sha256").update(text).digest("hex").slice(0, 16);
  return `${text}\n\nglobal\n${socket}    description provision-${mark}\n`;
}

const markSection = /^global\n( +stats socket .+\n)? +description provision-\w{16}\n/m;

/** Of a configuration, or of what HAProxy says of itself. */
export const markOf = (text: string): string | undefined =>
  /^ *description:? provision-(\w{16})$/m.exec(text)?.[1];

export const socketOf = (config: string): string => socketPattern.exec(config)?.[1] ?? defaultSocket;
