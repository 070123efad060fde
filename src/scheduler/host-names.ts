/** The names by which the front leads to apps: the bridge routes by them, and Marathon keeps teams off each other's. */
import { domainToASCII } from "node:url";

const hostPattern = /^(\*\.)?[a-z0-9]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9_-]*[a-z0-9])?)*$/;

/** `Www.Example.com:80` → `www.example.com`, and names in other scripts as DNS has them. Undefined: it is no host. */
export function readHost(value: string): string | undefined {
  const name = value.toLowerCase().replace(/\.?(:\d{1,5})?$/, "");
  const [, wildcard = "", rest = ""] = /^(\*\.)?(.*)$/s.exec(name) ?? [];
  const host = wildcard + (/^[\0-\x7f]*$/.test(rest) ? rest : domainToASCII(rest));
  return host.length <= 253 && hostPattern.test(host) ? host : undefined;
}

/** The hosts that an app's labels ask for, each with the part of it as written: "/" is all. */
export const namesAskedBy = (labels: Readonly<Record<string, unknown>>): { host: string; path: string }[] =>
  Object.entries(labels)
    .filter(([name]) => /^HAPROXY_\d+_VHOST$/.test(name))
    .flatMap(([name, names]) => {
      const path = String(labels[name.replace(/VHOST$/, "PATH")] ?? "").trim() || "/";
      const hosts = String(names)
        .split(",")
        .flatMap((one) => readHost(one.trim()) ?? []);
      return hosts.map((host) => ({ host, path }));
    });

/** Every host that begins so leads to the app: `/www` is `www`, `/shop/web` is `web-shop`; a dot counts as a dash. */
export const firstLabelOf = (appId: string): string =>
  appId.slice(1).split("/").reverse().join("-").replaceAll(".", "-");
