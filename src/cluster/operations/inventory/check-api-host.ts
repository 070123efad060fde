/**
 * Checks `marathon_public_api_host`. A project may have its own variable of that name for Marathon's address, so the
 * marathon and haproxy roles ignore a value that cannot be the ingress's name. Pure.
 */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { normalizeBoolean, type SettingsToCheck } from "./check-settings.ts";
import { orListAsOwn } from "./own-names.ts";
import { isUnresolvedValue } from "./settings.ts";

const name = "marathon_public_api_host";
const domainName = /^(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?[.])+[a-z][a-z0-9-]*[a-z0-9]$/;

export function checkApiHost(check: SettingsToCheck, isOwn: (name: string) => boolean): ProvisionError[] {
  const { masters, slaves, defaults, variable } = check;
  if (!defaults.has("marathon_http_port") && !defaults.has("haproxy_front")) return [];
  const hosts = [...masters, ...slaves];
  const found = hosts.map((host) => variable(host, name)).find((one) => one?.value);
  if (found === undefined || typeof found.value !== "string" || isUnresolvedValue(found.value)) return [];
  const { value, span } = found;
  if (!domainName.test(value) || hosts.includes(value)) {
    if (isOwn(name)) return [];
    const fix = "write a lower-case DNS name such as deploy.example.com, without a scheme or port";
    return [
      new ProvisionError({
        code: "bad-setting",
        action: `use ${name}`,
        state: hosts.includes(value) ? "it names an inventory host" : "it is not a DNS name",
        span,
        fix: orListAsOwn(fix, name),
      }),
    ];
  }
  const problem = unmetRequirement(check, value);
  if (problem === undefined) return [];
  const [state, fix] = problem;
  return [
    new ProvisionError({
      code: "bad-setting",
      action: `serve Marathon's API at ${value}`,
      state,
      span,
      fix: `${fix}, or remove ${name}; rename it if it is your own variable`,
    }),
  ];
}

function unmetRequirement(
  { masters, slaves, variable }: SettingsToCheck,
  apiHost: string,
): readonly [state: string, fix: string] | undefined {
  const text = (host: string, key: string): string | undefined => {
    const value = variable(host, key)?.value;
    return value === undefined ? undefined : normalizeBoolean(value);
  };
  const ingresses = [...masters, ...slaves].filter(
    (host) =>
      (text(host, "haproxy_front") ?? String(masters.includes(host))) !== "false" &&
      text(host, "haproxy_bridge") !== "none",
  );
  if (masters.some((host) => (text(host, "marathon_source") ?? text(host, "scheduler_source")) === "package"))
    return ["upstream Marathon has no users", "use the built-in Marathon"];
  const lacksTls = (host: string): boolean =>
    (text(host, "cluster_tls") ?? String(text(host, "cluster_access") !== "open")) === "false";
  if (masters.some(lacksTls)) return ["logins need cluster TLS, which is off", "set cluster_tls: true"];
  if (ingresses.length === 0)
    return ["no host is an ingress that haproxy-bridge manages", "set haproxy_front: true on a host"];
  const other = [...masters, ...ingresses].find((host) => text(host, name) !== apiHost);
  if (other !== undefined) return [`"${other}" does not have the same value`, "set it in group_vars/all.yml"];
  const sources = ["haproxy_acme", "haproxy_certificate_files", "haproxy_certificates"];
  const bare = ingresses.find((host) => !sources.some((key) => text(host, key)));
  if (bare === undefined) return undefined;
  return [`the ingress "${bare}" has no certificates`, "set haproxy_acme or haproxy_certificate_files"];
}
