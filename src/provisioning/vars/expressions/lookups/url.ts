/** `lookup("url", …)`: what an address answers, read by the controller. */

import { execFileSync } from "node:child_process";
import { homedir } from "node:os";
import { join } from "node:path";
import { basicHeader } from "../../../../base/basic-header.ts";
import { decodeHostText } from "../../../../base/host-text.ts";
import { askedLogin } from "../../../../base/http-digest.ts";
import { loginIn } from "../../../../base/netrc-login.ts";
import { percentDecoded } from "../../../../base/percent-decoded.ts";
import { proxyVariables } from "../../../../base/proxy-variables.ts";
import { readBounded } from "../../../../base/read-bounded.ts";
import { splitLines } from "../../../python/split-lines.ts";
import { urlLookupSettings } from "../../url-lookup-settings.ts";
import { callForeign } from "../foreign.ts";
import { expressionLimits } from "../limits.ts";
import type { Lookup, LookupCall } from "../lookup-types.ts";
import { numberOf, textOf } from "../runtime.ts";
import { str } from "../text.ts";
import { Fault, isList, isMapping, mappingEntries, type Value } from "../value.ts";
import { isOn, listed } from "./typed-options.ts";

/** The exit code of that Node where a login is asked for. It has printed where, and in which ways. */
const asksLogin = 41;

/**
 * Evaluation cannot wait, so this process stands still while another Node makes the request, which it reads from stdin.
 */
const fetching = `
let text = "";
process.stdin.on("data", (part) => { text += part; }).on("end", async () => {
  const { url, headers, hasLogin, again, limit, timeoutMs, proxyEnv, caPath, usualHeaders, unredirected, mostRedirects, socketPath, ciphers } = JSON.parse(text);
  const signal = AbortSignal.timeout(timeoutMs);
  const ask = async (at, redirects, more = {}) => {
    const { get, Agent } = require(at.protocol === "https:" ? "node:https" : "node:http");
    const isHome = at.origin === new URL(url).origin;
    const kept = Object.entries(headers).filter(([name]) => redirects === 0 || !unredirected.includes(name.toLowerCase()));
    const own = [...kept, ...Object.entries(more)].filter(([name]) => isHome || !/^(authorization|cookie)$/i.test(name));
    const ca = caPath && at.protocol === "https:" ? require("node:fs").readFileSync(caPath) : undefined;
    const options = { agent: new Agent({ proxyEnv }), ca, ciphers, socketPath, headers: { ...usualHeaders, ...Object.fromEntries(own) }, signal };
    const answer = await new Promise((done, fail) => get(at, options, done).on("error", fail));
    if (answer.statusCode < 300) return answer;
    answer.destroy();
    if (answer.statusCode === 401 && hasLogin && isHome && !more.authorization) {
      process.stdout.write(JSON.stringify({ url: at.href, redirects, ways: answer.headers["www-authenticate"] ?? "" }));
      process.exitCode = ${asksLogin};
    }
    if (answer.statusCode < 400 && answer.headers.location && redirects < mostRedirects) return ask(new URL(answer.headers.location, at), redirects + 1);
    throw new Error("it answered " + answer.statusCode + " " + answer.statusMessage);
  };
  try {
    let length = 0;
    for await (const part of await ask(new URL(again?.url ?? url), again?.redirects ?? 0, again?.headers)) {
      length += part.length;
      if (length > limit) throw new Error("its answer has more than " + limit + " bytes");
      process.stdout.write(part);
    }
  } catch (error) {
    process.stderr.write(error.cause?.message || error.cause?.code || error.message);
    process.exitCode ??= 1;
  }
});`;

/** Time for that Node to start, on top of the request's own time limit. */
const startMs = 5000;

const mostRedirects = 10;

export const url: Lookup = (given) => {
  const call = withSettings(given);
  return call.terms.flatMap((term) => {
    const text = read(str(term), call);
    return isOn(call.options.get("split_lines"), true) ? splitLines(text) : [text];
  });
};

function withSettings(call: LookupCall): LookupCall {
  const { scope, settings } = call.renderer.context;
  const options = new Map(call.options);
  for (const { option, variable } of urlLookupSettings) {
    if (options.has(option)) continue;
    // A host has no say in where the controller connects, or in who gets a password.
    const isFact = scope.lookup(variable)?.origin.layer === "facts";
    const value = (isFact ? undefined : call.renderer.variable(variable)) ?? settings?.urlLookup?.[option];
    if (value !== undefined) options.set(option, value);
  }
  return { ...call, options };
}

function textsOf(given: Value | undefined): string[] {
  const list = listed(given) ?? [];
  return (isList(list) ? list : [list]).map(str);
}

/** Kerberos is left to Ansible's lookup, which by itself would take logins along to any site that it is sent on to. */
function readByAnsible(address: string, { options, renderer }: LookupCall): string {
  const unredirected = [...textsOf(options.get("unredirected_headers")), "authorization", "cookie"];
  const kwargs = new Map(options).set("split_lines", false).set("unredirected_headers", unredirected);
  const found = callForeign("lookup", "ansible.builtin.url", { args: [address], kwargs }, renderer);
  if (found === undefined)
    throw new Fault("use_gssapi needs Ansible's lookup url", undefined, { fix: "apt-get install ansible" });
  return isList(found) ? found.map(str).join("") : str(found);
}

function wayOf({ options }: LookupCall) {
  const follows = options.get("follow_redirects") ?? true;
  return {
    caPath: textOf(options.get("ca_path"), ""),
    ciphers: textsOf(options.get("ciphers")).join(":") || undefined,
    socketPath: textOf(options.get("unix_socket"), "") || undefined,
    mostRedirects: follows !== "none" && isOn(follows, true) ? mostRedirects : 0,
    unredirected: textsOf(options.get("unredirected_headers")).map((name) => name.toLowerCase()),
    usualHeaders: {
      "user-agent": textOf(options.get("http_agent"), "provision"),
      ...(isOn(options.get("force"), false) && { "cache-control": "no-cache" }),
    },
  };
}

/** Where a request goes on, with the login that was asked for there. */
interface Again {
  readonly url: string;
  readonly redirects: number;
  readonly headers: { readonly authorization: string };
}

function answered(login: string, printed: string): Again | undefined {
  const { ways, ...at } = JSON.parse(printed) as Omit<Again, "headers"> & { readonly ways: string };
  const answer = { status: 401, headers: { "www-authenticate": ways } };
  const authorization = askedLogin(login, { url: at.url, method: "GET" }, answer);
  return authorization === undefined ? undefined : { ...at, headers: { authorization } };
}

function read(address: string, call: LookupCall, again?: Again): string {
  if (call.renderer.context.allowCommands === false) throw new Fault(`"${address}" may not be read here`);
  const protocol = URL.canParse(address) ? new URL(address).protocol : "";
  if (protocol !== "http:" && protocol !== "https:")
    throw new Fault(`the lookup url reads http and https, not "${address}"`);
  if (isOn(call.options.get("use_gssapi"), false)) return readByAnsible(address, call);
  const timeoutMs = Math.ceil(numberOf(call.options.get("timeout"), 10) * 1000);
  const { login, ...to } = addressed(address, call);
  const request = {
    ...to,
    hasLogin: login !== undefined,
    again,
    ...wayOf(call),
    limit: expressionLimits.lookupBytes,
    timeoutMs,
  };
  const checks = isOn(call.options.get("validate_certs"), true);
  const isProxied = request.socketPath === undefined && isOn(call.options.get("use_proxy"), true);
  const proxyEnv = proxyVariables(isProxied ? (call.renderer.context.env ?? {}) : {});
  try {
    // By itself Node does not believe the authority that a company has added to this machine.
    const body = execFileSync(process.execPath, ["--use-system-ca", "-e", fetching], {
      input: JSON.stringify({ ...request, proxyEnv }),
      env: { ...process.env, NODE_OPTIONS: "", ...(checks ? {} : { NODE_TLS_REJECT_UNAUTHORIZED: "0" }) },
      maxBuffer: expressionLimits.lookupBytes,
      timeout: timeoutMs + startMs,
      stdio: ["pipe", "pipe", "pipe"],
    });
    return decodeHostText(body);
  } catch (error) {
    const { status, stdout = "", stderr } = error as { status?: number; stdout?: Buffer; stderr?: Buffer };
    const next = status === asksLogin && login !== undefined ? answered(login, String(stdout)) : undefined;
    if (next !== undefined) return read(address, call, next);
    const said = stderr?.toString().trim().split("\n").at(-1) ?? "";
    throw new Fault(`"${address}" cannot be read${said === "" ? "" : `: ${said}`}`);
  }
}

function netrcLogin(machine: string, call: LookupCall): string | undefined {
  if (!isOn(call.options.get("use_netrc"), true)) return undefined;
  const { NETRC, HOME = homedir() } = call.renderer.context.env ?? {};
  try {
    return loginIn(readBounded(NETRC ?? join(HOME, ".netrc")).toString(), machine);
  } catch {
    // Most people have no such file.
    return undefined;
  }
}

/** As with uri, a login waits until the server asks for it, unless it is forced or of netrc. */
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
  if (pair === undefined) {
    const hasOwn = Object.keys(headers).some((name) => /^authorization$/i.test(name));
    const kept = hasOwn ? undefined : netrcLogin(at.hostname, call);
    return {
      url: address,
      headers: kept === undefined ? headers : { ...headers, authorization: basicHeader(kept) },
    };
  }
  at.username = "";
  at.password = "";
  return isOn(call.options.get("force_basic_auth"), false)
    ? { url: at.href, headers: { ...headers, authorization: basicHeader(pair) } }
    : { url: at.href, headers, login: pair };
}
