import { expect, test } from "vitest";
import { appUrls } from "../../src/scheduler/app-urls.ts";

const ingress = { host: "master1", port: 80, certifiedHosts: [] };
const named = { HAPROXY_0_VHOST: "shop.example.com" };
const servicePort = "http://203.0.113.7:8000";

function urls({
  labels = {},
  port = {},
  settings = {},
  entrance = {},
  sharedHosts = [] as string[],
}): string[] {
  const app = { id: "/shop/web", labels, ports: [8000, 8001], tasks: [{ host: "agent1", ports: [31_000] }] };
  return appUrls(
    { ...app, sharedHosts },
    { portIndex: 0, protocol: "tcp", containerPort: 80, ...port },
    { ingress: { ...ingress, ...settings }, address: "203.0.113.7", ...entrance },
  ).map(({ url, note }) => (note === undefined ? url : `${url} (${note})`));
}

test.each([
  ["a port is printed with the address that this machine uses", {}, [servicePort]],
  [
    "without an address, the ingress's name is used",
    { entrance: { address: undefined } },
    ["http://master1:8000"],
  ],
  ["an IPv6 address gets brackets", { entrance: { address: "2001:db8::1" } }, ["http://[2001:db8::1]:8000"]],
  ["a bound service address wins", { settings: { serviceAddress: "10.0.0.1" } }, ["http://10.0.0.1:8000"]],
  ["a database is not printed as HTTP", { port: { containerPort: 5432 } }, ["tcp://203.0.113.7:8000"]],
  ["a container that serves TLS gets https", { port: { containerPort: 443 } }, ["https://203.0.113.7:8000"]],
  ["UDP goes to the instance", { port: { protocol: "udp" } }, ["udp://agent1:31000"]],
  [
    "without an ingress, the instances are listed",
    { entrance: { ingress: undefined } },
    ["http://agent1:31000"],
  ],
  ["a host name comes first", { labels: named }, ["http://shop.example.com", servicePort]],
  [
    "another port does not get that name",
    { labels: named, port: { portIndex: 1 } },
    ["http://203.0.113.7:8001"],
  ],
  ["a wildcard is not a URL", { labels: { HAPROXY_0_VHOST: "*.example.com" } }, [servicePort]],
  [
    "a custom ingress port and a path are included",
    { labels: { ...named, HAPROXY_0_PATH: "/api /v2" }, settings: { port: 8081 } },
    ["http://shop.example.com:8081/api", servicePort],
  ],
  [
    "a wildcard certificate gives HTTPS",
    { labels: named, settings: { certifiedHosts: ["*.example.com"] } },
    ["https://shop.example.com", servicePort],
  ],
  [
    "a name whose certificate is not issued yet stays HTTP",
    { labels: named, settings: { acme: {} } },
    ["http://shop.example.com (redirects to HTTPS once its certificate is issued)", servicePort],
  ],
  [
    "the ACME domain gives no default name",
    { settings: { acme: { domain: "apps.test" }, certifiedHosts: ["web-shop.apps.test"] } },
    [servicePort],
  ],
  [
    "a closed port has only its names",
    { labels: named, port: { isInternal: true } },
    ["http://shop.example.com"],
  ],
  [
    "a name that another project has is omitted",
    { labels: named, sharedHosts: ["shop.example.com"] },
    [servicePort],
  ],
  ["a label moves the service port", { labels: { HAPROXY_0_PORT: "8100" } }, ["http://203.0.113.7:8100"]],
  ["a port that HAProxy does not serve has no URL", { labels: { ...named, HAPROXY_0_ENABLED: "false" } }, []],
])("%s", (_, given, expected) => {
  expect(urls(given)).toEqual(expected);
});
