/**
 * The host names by which the ingress routes to apps. haproxy-bridge routes by these names, and Marathon keeps one team
 * from claiming another team's names.
 */
import { domainToASCII } from "node:url";

const hostPattern = /^(\*\.)?[a-z0-9]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9_-]*[a-z0-9])?)*$/;

/**
 * Normalizes a host name: `Www.Example.com:80` → `www.example.com`, and international names to Punycode. Undefined if
 * it is invalid.
 */
export function normalizeHostName(value: string): string | undefined {
  const name = value.toLowerCase().replace(/\.?(:\d{1,5})?$/, "");
  const [, wildcard = "", rest = ""] = /^(\*\.)?(.*)$/s.exec(name) ?? [];
  const host = wildcard + (/^[\0-\x7f]*$/.test(rest) ? rest : domainToASCII(rest));
  return host.length <= 253 && hostPattern.test(host) ? host : undefined;
}

/** Returns the virtual hosts that an app's labels request, each with its path as written. "/" means all paths. */
export const requestedVhosts = (
  labels: Readonly<Record<string, unknown>>,
): { host: string; path: string }[] =>
  Object.entries(labels)
    .filter(([name]) => /^HAPROXY_\d+_VHOST$/.test(name))
    .flatMap(([name, names]) => {
      const path = String(labels[name.replace(/VHOST$/, "PATH")] ?? "").trim() || "/";
      const hosts = String(names)
        .split(",")
        .flatMap((one) => normalizeHostName(one.trim()) ?? []);
      return hosts.map((host) => ({ host, path }));
    });

/**
 * Returns an app's default DNS label: `/www` → `www`, `/shop/web` → `web-shop`. Any host name that starts with this
 * label routes to the app, unless it is a Compose service. A dot in the ID becomes a dash.
 */
export const appDnsLabel = (appId: string): string =>
  appId.slice(1).split("/").reverse().join("-").replaceAll(".", "-");
