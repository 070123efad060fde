/** The variable `scheduler_node`, which replaces the pinned Node on the hosts. */
import { isJsonObject, type JsonValue } from "../../base/data/json.ts";
import { nodePackages, type PinnedPackage } from "./node-packages.ts";

export const pinnedNodeVersion: string = nodePackages["linux-x64"].version;
const [major] = pinnedNodeVersion.split(".");
const packageNames = { x86_64: nodePackages["linux-x64"].name, aarch64: nodePackages["linux-arm64"].name };

export const nodeOverrideFormat = `a mapping like {version: ${pinnedNodeVersion}, x86_64: sha512-…}, without templates, with a checksum for each CPU of the hosts (x86_64, aarch64)`;

/** Inventories of release 0.3.0 may select Node 24. They stay valid, and their hosts get the pinned Node. */
export const isSuperseded = (version: string): boolean => version.startsWith("24.");

/**
 * Describes what is wrong with a `scheduler_node` value, or returns undefined if it is valid. An empty mapping selects
 * the pinned Node.
 */
export function nodeOverrideProblem(value: JsonValue): string | undefined {
  if (!isJsonObject(value)) return "the value is not a mapping";
  if (Object.keys(value).length === 0) return undefined;
  const { version, ...checksums } = value;
  if (typeof version !== "string" || !/^\d+\.\d+\.\d+$/.test(version))
    return `version must be a full version number, such as ${pinnedNodeVersion}`;
  if (!version.startsWith(`${major}.`) && !isSuperseded(version))
    return `Node ${version} is unsupported: the daemons need Node ${major}`;
  const unknown = Object.keys(checksums).find((key) => !Object.hasOwn(packageNames, key));
  if (unknown !== undefined) return `unknown key ${JSON.stringify(unknown)}`;
  const given = Object.entries(packageNames).filter(([machine]) => machine in checksums);
  const [machine, name] =
    given.length === 0
      ? ["x86_64", packageNames.x86_64]
      : (given.find(([key]) => !/^sha512-[A-Za-z0-9+/]{86}==$/.test(String(checksums[key]))) ?? []);
  return (
    machine && `${machine} must be the checksum that "npm view ${name}@${version} dist.integrity" prints`
  );
}

/**
 * Returns the Node packages that a valid `scheduler_node` value selects, keyed by CPU (`uname -m`). Empty if the pinned
 * Node is used.
 */
export function nodeOverrides(value: JsonValue | undefined): ReadonlyMap<string, PinnedPackage> {
  if (!isJsonObject(value) || nodeOverrideProblem(value) !== undefined) return new Map();
  return new Map(
    Object.entries(packageNames)
      .filter(([machine]) => machine in value)
      .map(([machine, name]) => [
        machine,
        { name, version: String(value["version"]), integrity: String(value[machine]) },
      ]),
  );
}

export const isOlderThanPinned = (version: string): boolean =>
  version.localeCompare(pinnedNodeVersion, "en", { numeric: true }) < 0;
