import type { PortSettings } from "../labels/port-labels.ts";
import { type AppPort, backendName } from "./app-ports.ts";
import type { UserView } from "./haproxy-view.ts";

/** Matches only requests routed by host name, not those to a service port or by app ID. */
const byHost = "{ var(txn.host) -m found }";

/** The condition that matches an ingress request for this host. */
export const hostCondition = (host: string): string =>
  host.startsWith("*.") ? `{ var(txn.host) -m end ${host.slice(1)} }` : `{ var(txn.host) -m str ${host} }`;

/** Like `hostCondition`, for a certificate's host name, in which * matches exactly one label. */
export const certificateHostCondition = (host: string): string =>
  host.startsWith("*.")
    ? `{ var(txn.host) -m reg ^[^.]+${host.slice(1).replaceAll(".", "[.]")}$ }`
    : hostCondition(host);

/** The access and rewrite rules for HTTP requests. */
export const httpRules = (port: AppPort): readonly string[] => [
  ...denials(port.settings, "http-request deny"),
  ...passwordRules(port),
  ...rewrites(port.settings),
];

function passwordRules(port: AppPort): readonly string[] {
  const { auth } = port.settings;
  return auth ? [`http-request auth realm '${auth.realm}' if !{ http_auth(${userList(port)}) }`] : [];
}

/** Like `httpRules`, plus the redirects that apply to requests routed by host name. */
export function ingressRules(port: AppPort, isCertified: boolean): readonly string[] {
  const { settings } = port;
  const rules = denials(settings, "http-request deny");
  if (settings.redirectsToHttps)
    rules.push(...settings.hosts.map((host) => httpsRedirect(301, hostCondition(host))));
  // Use status 308, which preserves the POST method. Do not redirect a request with an explicit port, because the
  // redirect would keep that port, which has no TLS.
  if (isCertified && settings.redirectsToHttps !== false)
    rules.push(httpsRedirect(308, "{ var(txn.certified) -m found } !{ req.hdr(host) -m sub : }"));
  rules.push(...passwordRules(port));
  if (settings.rootPath !== undefined)
    rules.push(
      `http-request redirect code 301 location ${literal(settings.rootPath)} if ${byHost} { path / }`,
    );
  return [...rules, ...rewrites(settings)];
}

export const tcpRules = ({ settings }: AppPort): readonly string[] =>
  denials(settings, "tcp-request content reject");

const denials = ({ allowedNetworks }: PortSettings, deny: string): string[] =>
  allowedNetworks.length === 0 ? [] : [`${deny} unless { src ${allowedNetworks.join(" ")} }`];

const httpsRedirect = (code: number, condition: string): string =>
  `http-request redirect scheme https code ${code} if ${condition} !{ ssl_fc } !{ req.hdr(X-Forwarded-Proto) -i https }`;

function rewrites({ proxyPath, reversePath, usesHsts, hosts }: PortSettings): string[] {
  const rules: string[] = [];
  const prefix = proxyPath?.replace(/\/+$/, "");
  if (prefix)
    rules.push(
      `http-request set-path %[path,regsub(^${prefix}/?,/)] if { path ${prefix} } || { path_beg ${prefix}/ }`,
    );
  const root = reversePath?.replace(/\/+$/, "");
  if (root) {
    const own = hosts.filter((host) => !host.startsWith("*.")).join("|");
    rules.push(
      `http-response replace-header Location '^(https?://(${own.replaceAll(".", "[.]")})(:[0-9]+)?)?/(.*)$' '${literal(root)}/\\4'`,
    );
  }
  // Send HSTS only over HTTPS, as RFC 6797 requires. A variable records the scheme, because request headers are
  // unavailable in the response phase.
  if (usesHsts)
    rules.push(
      "http-request set-var(txn.secure) bool(true) if { ssl_fc } || { req.hdr(X-Forwarded-Proto) -i https }",
      "http-response set-header Strict-Transport-Security max-age=15768000 if { var(txn.secure) -m found } !{ res.hdr(Strict-Transport-Security) -m found }",
    );
  return rules;
}

/** Escapes %, which HAProxy would read as a variable. */
const literal = (path: string): string => path.replaceAll("%", "%%");

const userList = (port: AppPort): string => `users:${backendName(port)}`;

export function basicAuthUsersOf(ports: readonly AppPort[]): readonly UserView[] {
  return ports.flatMap((port) => {
    const { auth } = port.settings;
    return auth === undefined
      ? []
      : [{ list: userList(port), name: auth.user, passwordHash: auth.passwordHash }];
  });
}
