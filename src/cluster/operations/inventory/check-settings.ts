/**
 * Validates role variables from the inventory and -e against settings.ts before any host is changed. Pure; the caller
 * supplies the variable lookup.
 */

import { isJsonObject, type JsonValue } from "../../../base/data/json.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import type { FoundVariable } from "./check-masters.ts";
import { checkQuoting } from "./check-quoting.ts";
import { isUnresolvedValue, type Setting, settings, switchedSettings } from "./settings.ts";

export interface SettingsToCheck {
  readonly masters: readonly string[];
  readonly slaves: readonly string[];
  /** The only hosts on which the `cluster_database_*` settings are checked. */
  readonly databases?: readonly string[];
  /**
   * Defaults of the bundled roles in this run. Other settings are not checked, because another role may use their names
   * differently.
   */
  readonly defaults: ReadonlyMap<string, JsonValue>;
  variable(host: string, name: string): FoundVariable | undefined;
}

/** Settings that have no default, because the roles test whether they are defined. */
export const settingsWithoutDefault: ReadonlySet<string> = new Set(["cluster_tls", "zookeeper_address"]);

interface Given extends FoundVariable {
  readonly host: string;
}

/**
 * Whether any host turns the switch on. A template counts as on, except in `cluster_network`, which may be the
 * project's own variable.
 */
export const isSwitchedOn = (name: string, { masters, slaves, variable }: SettingsToCheck): boolean =>
  [...masters, ...slaves].some((host) => {
    const value = normalizeBoolean(variable(host, name)?.value ?? "");
    return name === "cluster_network" ? value === "routed" : !["", "false"].includes(value);
  });

/** Returns the defaults without the settings whose switch is off. */
export function defaultsInEffect(check: SettingsToCheck): ReadonlyMap<string, JsonValue> {
  const off = Object.entries(switchedSettings).filter(([name]) => !isSwitchedOn(name, check));
  return new Map([...check.defaults].filter(([name]) => !off.some(([, pattern]) => pattern.test(name))));
}

/** Returns at most one error per variable, because a bad group value would be repeated for every host. */
export function checkSettings(check: SettingsToCheck): ProvisionError[] {
  const { masters, slaves, databases = [], defaults, variable } = check;
  const all = [...new Set([...masters, ...slaves])];
  const wrong = Object.entries(settings).flatMap(([name, setting]) => {
    if (!defaults.has(name) && !settingsWithoutDefault.has(name)) return [];
    const hosts = name.startsWith("cluster_database_")
      ? databases
      : setting.sharedBy === "masters"
        ? masters
        : all;
    const given = hosts.flatMap((host) => {
      const found = variable(host, name);
      return found === undefined ? [] : [{ ...found, host }];
    });
    const unset = given.length < hosts.length ? hosts.find((host) => !variable(host, name)) : undefined;
    const defaulted = unset === undefined ? [] : [{ host: unset, value: defaults.get(name) ?? null }];
    return (
      wrongValue(name, setting, given) ??
      given.flatMap(({ host }) => checkQuoting(name, host, (each) => variable(host, each)?.node) ?? [])[0] ??
      (setting.sharedBy && differing(name, [...given, ...defaulted])) ??
      (setting.isOwn && repeated(name, given)) ??
      []
    );
  });
  return wrong.length > 0 ? wrong : all.flatMap((host) => findPortConflict(host, check) ?? []).slice(0, 1);
}

const masterPorts = [
  "zookeeper_client_port",
  "zookeeper_peer_port",
  "zookeeper_election_port",
  "mesos_master_port",
  "marathon_http_port",
];

/**
 * Finds a port that is assigned to two services on a host. The firewall closes a daemon's port to outside clients
 * before the daemon notices the conflict, so giving a daemon HAProxy's public port would make every app unreachable.
 */
function findPortConflict(host: string, { masters, slaves, defaults, variable }: SettingsToCheck) {
  const isMaster = masters.includes(host);
  const hasIngress =
    normalizeBoolean(variable(host, "haproxy_front")?.value ?? isMaster) === "true" &&
    variable(host, "haproxy_bridge")?.value !== "none";
  const ports = [
    ...(isMaster ? masterPorts : []),
    ...(slaves.includes(host) ? ["mesos_slave_port"] : []),
    ...(hasIngress ? ["haproxy_front_port"] : []),
  ]
    .filter((name) => defaults.has(name))
    .map((name) => ({ name, found: variable(host, name) }))
    .map(({ name, found }) => ({
      name,
      span: found?.span,
      port: String(found?.value ?? defaults.get(name)),
    }));
  for (const { name, span, port } of ports) {
    const other = ports.find((each) => each.name !== name && each.port === port);
    if (span === undefined || other === undefined || isUnresolvedValue(port)) continue;
    return new ProvisionError({
      code: "bad-setting",
      action: `use ${name} for "${host}"`,
      state: `port ${port} is also used by ${other.name}`,
      span,
      why: "two services on one host cannot listen on the same port",
      fix: "change one of the two ports",
    });
  }
  return undefined;
}

function wrongValue(name: string, { accepts, wanted, explain, isSecret }: Setting, given: readonly Given[]) {
  const wrong = given.find(({ value }) => !accepts(value));
  if (wrong === undefined) return undefined;
  return new ProvisionError({
    code: "bad-setting",
    action: `use ${name} for "${wrong.host}"`,
    state: explain?.(wrong.value) ?? `the value is ${describeValue(wrong.value)}`,
    span: isSecret ? undefined : wrong.span,
    why: `expected ${wanted}`,
  });
}

/** Describes a value without revealing secrets. Flags and URLs may contain passwords and may come from a vault. */
function describeValue(value: JsonValue): string {
  if (value === null) return "empty";
  if (isJsonObject(value)) return `a mapping with keys: ${Object.keys(value).join(", ") || "(none)"}`;
  const text = JSON.stringify(value);
  if (/[:=@]/.test(text))
    return Array.isArray(value) ? "a list with invalid items" : "a string in the wrong format";
  return typeof value === "string" ? `the string ${text}` : text;
}

export const normalizeBoolean = (value: JsonValue): string =>
  String(value)
    .replace(/^(?:true|yes|on|1)$/i, "true")
    .replace(/^(?:false|no|off|0)$/i, "false");

function differing(name: string, given: readonly Given[]) {
  const [first, ...rest] = given.filter(({ value }) => !isUnresolvedValue(value));
  const other = first && rest.find(({ value }) => normalizeBoolean(value) !== normalizeBoolean(first.value));
  if (first === undefined || other === undefined) return undefined;
  return new ProvisionError({
    code: "bad-setting",
    action: `use ${name} for "${first.host}"`,
    state: `"${other.host}" ${other.span === undefined ? "does not set this variable" : "has a different value"}`,
    span: settings[name]?.isSecret ? undefined : first.span,
    why: "the hosts need the same value to connect to each other",
    fix: "set it once, under [all:vars] or in group_vars/all.yml",
  });
}

/** Wildcard and loopback addresses, which every host has. */
const nonUniqueAddress = /^(?:0\.0\.0\.0|127\.[\d.]+|::1?)$/;

function repeated(name: string, given: readonly Given[]) {
  const known = given.filter(
    ({ value }) =>
      !isUnresolvedValue(value) && !(name === "mesos_ip" && nonUniqueAddress.test(String(value))),
  );
  const [first, other] = [...Map.groupBy(known, ({ value }) => value).values()].find((same) => same[1]) ?? [];
  if (first === undefined || other === undefined) return undefined;
  return new ProvisionError({
    code: "bad-setting",
    action: `use ${name} for "${other.host}"`,
    state: `"${first.host}" has the same value`,
    span: other.span,
    why: "other hosts use this value to reach the host, so it must be unique",
    fix: "set it per host in the inventory",
  });
}
