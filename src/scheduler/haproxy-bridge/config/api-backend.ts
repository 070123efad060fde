/** The backend through which the ingress serves Marathon's API under `marathon_public_api_host`. Pure. */
import { ingressHeader } from "../../http/access/ingress-header.ts";
import { nodeProblem, type Problem } from "../problem.ts";
import { defaultKeepAliveMs } from "./connection-rules.ts";
import type { ApiOptions, HaproxyOptions, Route } from "./haproxy-view.ts";
import { hostCondition } from "./label-rules.ts";
import { formatBindAddress, isHaproxyAtLeast } from "./plan-services.ts";

const backend = "marathon:api";
/** Takes the place of an app ID in routes and certificate orders. */
export const apiOwner = "marathon_public_api_host";
const maxRequestsPerClient = 100;
/** Half of Marathon's limit for one address, which leaves room for the daemons on the ingress host. */
const maxConnectionsPerMaster = 500;

export const apiRoute = (host: string): Route => ({ condition: hostCondition(host), backend, app: apiOwner });

/** Masters in the form of app instances, so that their names are resolved and remembered in the same way. */
export const mastersAsInstances = (urls: readonly string[]): ApiOptions["masters"] =>
  urls.map((url, index) => {
    const { hostname, port } = new URL(url);
    return { id: `marathon-${index}`, host: hostname.replaceAll(/[[\]]/g, ""), ports: [Number(port || 443)] };
  });

const reply = (status: number, message: string): string =>
  `status ${status} content-type application/json string '${JSON.stringify({ message })}'`;

const respond = (status: number, message: string, condition: string): string =>
  `http-request return ${reply(status, message)} if ${condition}`;

/**
 * Returns the section, which is appended to every template. The health check passes only for a Marathon that knows a
 * leader and demands a login even for /ping, so one of an earlier release gets no requests.
 */
export function renderApiBackend(api: ApiOptions, options: HaproxyOptions, problems: Problem[]): string {
  const { host, masters, addresses, mastersCaFile, proof } = api;
  const { certifiedHosts = [], acmeThumbprint, keepAliveMs = defaultKeepAliveMs } = options;
  if (!isHaproxyAtLeast(options, 2, 2)) {
    problems.push({ what: `${host} (${apiOwner}) is not served: it needs HAProxy 2.2 or newer` });
    return `\nbackend ${backend}\n    mode http\n`;
  }
  const isCertified = [host, host.replace(/^[^.]+/, "*")].some((name) => certifiedHosts.includes(name));
  if (!isCertified && acmeThumbprint === undefined)
    problems.push({
      what: `${host} (${apiOwner}) has no valid certificate: add one to haproxy_certificate_files, or set haproxy_acme`,
    });
  const servers = masters.flatMap(({ id, host: name, ports: [port = 0] }) => {
    const address = addresses.get(name);
    if (address !== undefined) return `server ${id}:${port} ${formatBindAddress(address, port)}`;
    problems.push(
      nodeProblem(`${host} (${apiOwner}) does not use the master ${name}`, "the name does not resolve"),
    );
    return [];
  });
  const lines = [
    "mode http",
    "balance leastconn",
    "http-reuse always",
    // This includes the TLS handshake, for which a busy Marathon takes a while.
    "timeout connect 5s",
    // As long as the CLI waits for the registry.
    "timeout server 15m",
    "timeout tunnel 1h",
    "retry-on conn-failure empty-response",
    "stick-table type ip size 100k expire 1m store conn_cur",
    // No redirect: the client would keep sending its credentials in clear text first.
    respond(403, `The API requires HTTPS: use https://${host}`, "!{ ssl_fc }"),
    "http-request track-sc1 src",
    respond(429, "Too many open requests from your address", `{ sc1_conn_cur gt ${maxRequestsPerClient} }`),
    // Not a rule on nbsrv, which is 0 in the worker that a reload has replaced.
    `http-error ${reply(503, "The ingress reaches no Marathon that has a leader and serves this host name")}`,
    "http-request disable-l7-retry unless METH_GET",
    ...["X-Forwarded-For", "X-Forwarded-Host", "X-Marathon-Via"].map(
      (name) => `http-request del-header ${name}`,
    ),
    `http-request set-header ${ingressHeader} "%[src] ${proof}"`,
    // Marathon announces its own, longer timeout. A change that is sent as HAProxy closes the connection is lost.
    `http-response set-header Keep-Alive timeout=${Math.ceil(keepAliveMs / 2_000)}`,
    "http-response set-header Strict-Transport-Security max-age=15768000",
    "http-response del-header X-Marathon-Leader if { status 401 403 429 }",
    "option httpchk",
    `http-check send meth GET uri /ping ver HTTP/1.1 hdr Host ${host} hdr ${ingressHeader} check`,
    "http-check expect status 401",
    "http-check expect hdr name x-marathon-leader",
    // Only masters have a certificate from this CA. A server that is added at run time needs check-ssl.
    // One failed connection must not close the API of a cluster with one master.
    `default-server check check-ssl fall 3 fastinter 2s on-error fastinter maxconn ${maxConnectionsPerMaster} ssl verify required ca-file ${mastersCaFile}`,
    ...servers,
  ];
  return `\nbackend ${backend}\n${lines.map((line) => `    ${line}\n`).join("")}`;
}
