/** The way to a file on the web is the host's own, as for curl: through its proxies, and trusting whom it trusts. */
import { readFile, stat } from "node:fs/promises";
import { Agent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { createSecureContext, type SecureContext } from "node:tls";
import { proxyVariables } from "../../../base/proxy-variables.ts";

/** Where update-ca-certificates gathers them. Node by itself knows the public ones alone. */
const hostsAuthorities = "/etc/ssl/certs/ca-certificates.crt";

export async function downloadAgent(url: URL, env: NodeJS.ProcessEnv): Promise<Agent> {
  // To a proxy these would mean its own host.
  const isHere = ["localhost", "127.0.0.1", "[::1]"].includes(url.hostname);
  const proxyEnv = isHere ? {} : proxyVariables(env);
  if (url.protocol !== "https:") return new Agent({ proxyEnv });
  const secureContext = await trusting(env.SSL_CERT_FILE ?? hostsAuthorities);
  return new HttpsAgent({ proxyEnv, secureContext });
}

/** To read some hundred certificates holds the agent up, so it is done again only when they are others. */
let last: { readonly version: string; readonly context: SecureContext } | undefined;

async function trusting(path: string): Promise<SecureContext | undefined> {
  const file = await stat(path).catch(() => undefined);
  if (file === undefined) return undefined;
  const version = `${path} ${file.mtimeMs} ${file.size}`;
  if (last?.version !== version)
    last = { version, context: createSecureContext({ ca: await readFile(path) }) };
  return last.context;
}
