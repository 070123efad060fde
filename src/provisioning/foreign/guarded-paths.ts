/** The paths of a task that a built-in module leaves to Ansible's, which follows every link: they are looked at first. */
import type { JsonObject, JsonValue } from "../../base/json.ts";
import { ownEntry } from "../../base/own-entry.ts";
import { percentDecoded } from "../../base/percent-decoded.ts";
import { argumentsOf } from "../module-kit/arguments.ts";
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
      return args["state"] === "hard" || args["owner"] || args["group"] || args["mode"]
        ? "changed"
        : undefined;
    default:
      return (["read", "used", "changed"] as const).find((kind) => usual[kind].split(/\s+/).includes(name));
  }
}

/** The argument that means a link itself, if it names one. */
function unfollowedOf(module: string, { state, follow }: JsonObject): string | undefined {
  if (module === "alternatives") return "link";
  if (module === "stat") return isTrue(follow) ? undefined : "path";
  const isItself = ["absent", "link", "hard"].includes(String(state)) || !isTrue(follow ?? true);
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
    found[kind].push(...paths.map((path) => (isClone ? `${path}/.git` : path)));
    if (name === unfollowedOf(builtIn.name, args)) found.unfollowed.push(...paths);
  }
  return found;
}
