/** The paths of a task that a built-in module leaves to Ansible's, which follows every link: they are looked at first. */
import { posix } from "node:path";
import type { JsonObject, JsonValue } from "../../base/json.ts";
import { ownEntry } from "../../base/own-entry.ts";
import { percentDecoded } from "../../base/percent-decoded.ts";
import { argumentsOf } from "../module-kit/arguments.ts";
import { joinPath } from "../module-kit/host-path.ts";
import type { AnyModule } from "../module-kit/module.ts";
import type { HandedPaths } from "../module-kit/vet-paths.ts";
import { isTrue } from "../vars/is-true.ts";

type Kind = "read" | "used" | "changed";

/** What most modules do with an argument of that name. */
const usual: Readonly<Record<Kind, string>> = {
  read: `src url checksum repo reference key_file file deb requirements env_file config_file conf_file load_path
    ca_path ca_cert client_cert client_key ssl_cert ssl_key`,
  used: "paths keyring virtualenv skeleton home archive_path installroot download_dir fact_path",
  changed: "path dest tmp_dest archive separate_git_dir target fstab cron_file sysctl_file ssh_key_file",
};

/** What `file` gives to the end of a link. */
const givesAttributes = (args: JsonObject): boolean =>
  Object.entries(args).some(
    ([name, value]) => value !== null && /^(?:owner|group|mode|attr(?:ibutes)?|se\w+|\w+_time)$/.test(name),
  );

function kindOf(module: string, name: string, args: JsonObject): Kind | undefined {
  switch (`${module}.${name}`) {
    case "stat.path":
    case "wait_for.path":
    case "pip.chdir":
      return "read";
    case "git.dest":
    case "npm.path":
    case "docker_image.path":
      return "used";
    case "alternatives.path":
      return undefined;
    case "alternatives.link":
      return "changed";
    case "file.src":
      return args["state"] === "hard" || givesAttributes(args) ? "changed" : undefined;
    default:
      return (["read", "used", "changed"] as const).find((kind) => usual[kind].split(/\s+/).includes(name));
  }
}

/** The argument that means a link itself, if it names one. */
function unfollowedOf(module: string, args: JsonObject): string | undefined {
  const { state, follow, src } = args;
  if (module === "alternatives") return "link";
  if (module === "stat") return isTrue(follow) ? undefined : "path";
  // Without a source, attributes go to what the link leads to now.
  const isMade = ["link", "hard"].includes(String(state)) && (Boolean(src) || !givesAttributes(args));
  const isItself = state === "absent" || isMade || !isTrue(follow ?? true);
  return module === "file" && isItself ? "path" : undefined;
}

/** An address names a path only if it is one of a file; a checksum may have one behind its algorithm. */
function pathsIn(name: string, value: JsonValue | undefined): readonly string[] {
  const texts = name === "paths" && typeof value === "string" ? value.split(",") : [value].flat();
  return texts.flatMap((text) => {
    if (typeof text !== "string") return [];
    if (!["url", "checksum", "repo", "deb"].includes(name)) return [text];
    const address = /^(?:\w+:)?file:(?:\/\/[^/]*)?(\/.*)/s.exec(text)?.[1];
    if (address !== undefined) return [percentDecoded(address)];
    return name === "checksum" || text.includes("://") ? [] : [text];
  });
}

/** The relative source of a symbolic link begins in the link's folder. */
function sourceOfLink(src: string, args: JsonObject, whole: (path: string) => string): string {
  const link = args["path"] ?? args["dest"] ?? args["name"];
  if (src.startsWith("/") || args["state"] === "hard" || typeof link !== "string") return src;
  return joinPath(posix.dirname(whole(link)), src);
}

/** `args` as the task gives them, by any of their names. `whole` fills in ~ and $NAME. */
export function guardedPaths(
  builtIn: AnyModule,
  args: JsonObject,
  whole: (path: string) => string,
): HandedPaths {
  const found: Record<Kind | "unfollowed", string[]> = { read: [], used: [], changed: [], unfollowed: [] };
  for (const [name, { aliases }] of argumentsOf(builtIn.args) ?? []) {
    const kind = kindOf(builtIn.name, name, args);
    if (kind === undefined) continue;
    const paths = [name, ...aliases].flatMap((each) => pathsIn(name, ownEntry(args, each))).map(whole);
    const isClone = builtIn.name === "git" && name === "dest";
    const isSource = builtIn.name === "file" && name === "src";
    for (const path of paths)
      found[kind].push(isClone ? `${path}/.git` : isSource ? sourceOfLink(path, args, whole) : path);
    if (name === unfollowedOf(builtIn.name, args)) found.unfollowed.push(...paths);
  }
  return found;
}
