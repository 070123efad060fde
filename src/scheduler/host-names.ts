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

/** Every host that begins so leads to the app: `/www` is `www`, `/shop/web` is `web-shop`; a dot counts as a dash. */
export const firstLabelOf = (appId: string): string =>
  appId.slice(1).split("/").reverse().join("-").replaceAll(".", "-");
