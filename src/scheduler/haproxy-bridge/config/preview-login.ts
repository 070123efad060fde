/**
 * A preview's login, which leaves the Authorization header to the app. Pure.
 *
 * The cookie holds the credentials, and HAProxy checks them against the password's hash on every request. So no ingress
 * needs a key or a session, and the hash, which every reader of the app sees, is not enough to make a cookie.
 */
import { createHash } from "node:crypto";
import type { AppPort } from "./app-ports.ts";

type Rules = readonly string[];

const cookiePrefix = "provision_preview_";
const has = (variable: string): string => `{ var(txn.${variable}) -m found }`;

/** A browser sends the cookie to every host of the previews' domain. No app may get it. */
const removeCookies: Rules = [
  `http-request set-var(txn.cookies) 'req.fhdr(Cookie),regsub(${cookiePrefix}[^;]*;?\\s*,,g),regsub(;\\s*$,)' if { req.fhdr(Cookie) -m sub ${cookiePrefix} }`,
  `http-request del-header Cookie if ${has("cookies")}`,
  "http-request add-header Cookie %[var(txn.cookies)] if { var(txn.cookies) -m reg . }",
];

/** Returns the preview's ID. Undefined unless the port has the login that a preview's deploy gave it. */
const previewOf = ({ app, settings }: AppPort): string | undefined =>
  settings.auth?.realm === "preview" ? /^\/previews\/[^/]+\/[^/]+/.exec(app.id)?.[0] : undefined;

/**
 * Returns a function that adds the login to a backend's rules, which must check the password. `canReturn` is true if
 * HAProxy has `http-request return`.
 */
export function previewLogins(
  ports: readonly AppPort[],
  canReturn: boolean,
): (port: AppPort, rules: Rules) => Rules {
  const previews = Map.groupBy(ports, previewOf);
  const hasLogins = ports.some((port) => previewOf(port) !== undefined);
  return (port, rules) => {
    const id = previewOf(port);
    if (id === undefined) return hasLogins ? [...rules, ...removeCookies] : rules;
    const hosts = [...new Set(previews.get(id)?.flatMap(({ settings }) => settings.hosts))];
    const cookie = cookiePrefix + createHash("sha256").update(id).digest("hex").slice(0, 12);
    const credentials = "req.fhdr(Authorization),bytes(6)";
    return [
      ...(canReturn ? answerPreflights(hosts) : []),
      `http-request set-var(txn.login) ${credentials} if { ${credentials},b64dec -m beg ${port.settings.auth?.user}: }`,
      `http-request set-var(txn.app_login) req.fhdr(Authorization) unless ${has("login")}`,
      // HAProxy parses a request's credentials only once, so the cookie's take the header's place for the one check.
      `http-request set-header Authorization 'Basic %[req.cook(${cookie})]' unless ${has("login")}`,
      ...rules,
      "http-request del-header Authorization",
      `http-request set-header Authorization %[var(txn.app_login)] if ${has("app_login")}`,
      ...removeCookies,
      ...setCookie(cookie, hosts),
    ];
  };
}

function setCookie(name: string, hosts: readonly string[]): Rules {
  const domain = hosts[0]?.replace(/^[^.]*\./, "") ?? "";
  const isShared =
    hosts.length > 1 && domain.includes(".") && hosts.every((host) => host.endsWith(`.${domain}`));
  const cookie = `${name}=%[var(txn.login)]; Path=/; HttpOnly; SameSite=Lax${isShared ? `; Domain=${domain}` : ""}`;
  return [
    "http-request set-var(txn.cookie_flags) 'str(; Secure)' if { ssl_fc } || { req.hdr(X-Forwarded-Proto) -i https }",
    `http-response add-header Set-Cookie '${cookie}%[var(txn.cookie_flags)]' if ${has("login")}`,
    // A CDN would otherwise serve the response, and the cookie, to everyone.
    "http-response add-header Cache-Control private",
  ];
}

/**
 * A preflight has no credentials, so it must not reach the app. It allows the preview's own pages everything; the app's
 * CORS headers still decide whether they can read the response that follows.
 */
function answerPreflights(hosts: readonly string[]): Rules {
  const isPreflight =
    "METH_OPTIONS { req.hdr(Access-Control-Request-Method) -m found } { req.hdr(Origin) -m found }";
  const allowed = [
    "Origin %[req.fhdr(Origin)]",
    "Credentials true",
    "Methods %[req.fhdr(Access-Control-Request-Method)]",
    "Headers %[req.fhdr(Access-Control-Request-Headers)]",
  ].map((header) => `hdr Access-Control-Allow-${header}`);
  return [
    ...hosts.map(
      (host) =>
        `http-request set-var(txn.own_origin) bool(true) if { req.fhdr(Origin),field(3,/),field(1,:) -m str ${host} }`,
    ),
    `http-request return status 204 ${allowed.join(" ")} if ${isPreflight} ${has("own_origin")}`,
    `http-request return status 204 if ${isPreflight}`,
  ];
}
