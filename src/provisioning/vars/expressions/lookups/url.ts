/** `lookup("url", …)`: what an address answers, read by the controller. */

import { execFileSync } from "node:child_process";
import { basicHeader } from "../../../../base/basic-header.ts";
import { percentDecoded } from "../../../../base/percent-decoded.ts";
import { proxyVariables } from "../../../../base/proxy-variables.ts";
import { splitLines } from "../../../python/split-lines.ts";
import { expressionLimits } from "../limits.ts";
import type { Lookup, LookupCall } from "../lookup-types.ts";
import { flagOf, textOf, wholeOf } from "../runtime.ts";
import { str } from "../text.ts";
import { Fault, isMapping, mappingEntries } from "../value.ts";

/**
 * Evaluation cannot wait, so this process stands still while another Node makes the request, which it reads from stdin.
 */
const fetching = `
let text = "";
process.stdin.on("data", (part) => { text += part; }).on("end", async () => {
  const { url, headers, login, limit, timeoutMs, proxyEnv } = JSON.parse(text);
  const signal = AbortSignal.timeout(timeoutMs);
  const ask = async (at, redirects, more = {}) => {
    const { get, Agent } = require(at.protocol === "https:" ? "node:https" : "node:http");
    const isHome = at.origin === new URL(url).origin;
    const own = Object.entries({ ...headers, ...more }).filter(([name]) => isHome || !/^(authorization|cookie)$/i.test(name));
    const options = { agent: new Agent({ proxyEnv }), headers: { "user-agent": "provision", ...Object.fromEntries(own) }, signal };
    const answer = await new Promise((done, fail) => get(at, options, done).on("error", fail));
    if (answer.statusCode < 300) return answer;
    answer.destroy();
    const isAsked = answer.statusCode === 401 && /(^|,) *basic( |,|$)/i.test(answer.headers["www-authenticate"] ?? "");
    if (isAsked && login && !more.authorization) return ask(at, redirects, { authorization: login });
    if (answer.statusCode < 400 && answer.headers.location && redirects < 10) return ask(new URL(answer.headers.location, at), redirects + 1);
    throw new Error("it answered " + answer.statusCode + " " + answer.statusMessage);
  };
  try {
    let length = 0;
    for await (const part of await ask(new URL(url), 0)) {
      length += part.length;
      if (length > limit) throw new Error("its answer has more than " + limit + " bytes");
      process.stdout.write(part);
    }
  } catch (error) {
    process.stderr.write(error.cause?.message || error.cause?.code || error.message);
    process.exitCode = 1;
  }
});`;

/** Time for that Node to start, on top of the request's own time limit. */
const startMs = 5000;

export const url: Lookup = (call) =>
  call.terms.flatMap((term) => {
    const text = read(str(term), call);
    return flagOf(call.options.get("split_lines"), true) ? splitLines(text) : [text];
  });

function read(address: string, call: LookupCall): string {
  if (call.renderer.context.allowCommands === false) throw new Fault(`"${address}" may not be read here`);
  const protocol = URL.canParse(address) ? new URL(address).protocol : "";
  if (protocol !== "http:" && protocol !== "https:")
    throw new Fault(`the lookup url reads http and https, not "${address}"`);
  const timeoutMs = wholeOf(call.options.get("timeout"), 10) * 1000;
  const request = { ...addressed(address, call), limit: expressionLimits.lookupBytes, timeoutMs };
  const checks = flagOf(call.options.get("validate_certs"), true);
  const isProxied = flagOf(call.options.get("use_proxy"), true);
  const proxyEnv = proxyVariables(isProxied ? (call.renderer.context.env ?? {}) : {});
  try {
    return execFileSync(process.execPath, ["-e", fetching], {
      input: JSON.stringify({ ...request, proxyEnv }),
      encoding: "utf8",
      env: { ...process.env, NODE_OPTIONS: "", ...(checks ? {} : { NODE_TLS_REJECT_UNAUTHORIZED: "0" }) },
      maxBuffer: expressionLimits.lookupBytes,
      timeout: timeoutMs + startMs,
      stdio: ["pipe", "pipe", "pipe"],
    });
  } catch (error) {
    const { stderr } = error as { readonly stderr?: string };
    const said = stderr?.trim().split("\n").at(-1) ?? "";
    throw new Fault(`"${address}" cannot be read${said === "" ? "" : `: ${said}`}`);
  }
}

/** As with uri, a login waits until the server asks for it, unless it is forced. */
function addressed(address: string, call: LookupCall) {
  const given = call.options.get("headers");
  const headers = Object.fromEntries(
    given !== undefined && isMapping(given)
      ? mappingEntries(given).map(([name, value]) => [str(name), str(value)] as const)
      : [],
  );
  const [user, password] = ["username", "password"].map((name) => call.options.get(name));
  const at = new URL(address);
  const inUrl =
    at.username + at.password === "" ? undefined : percentDecoded(`${at.username}:${at.password}`);
  const pair = user === undefined || user === null ? inUrl : `${str(user)}:${textOf(password, "")}`;
  if (pair === undefined) return { url: address, headers };
  at.username = "";
  at.password = "";
  return flagOf(call.options.get("force_basic_auth"), false)
    ? { url: at.href, headers: { ...headers, authorization: basicHeader(pair) } }
    : { url: at.href, headers, login: basicHeader(pair) };
}
