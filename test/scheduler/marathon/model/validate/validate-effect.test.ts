import { expect, test } from "vitest";
import { applyUpdate } from "../../../../../src/scheduler/marathon/model/app-update.ts";
import { parseAppUpdate } from "../../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { ineffectiveViolations } from "../../../../../src/scheduler/marathon/model/validate/validate-effect.ts";

const appOf = (json: object) => applyUpdate("/web", undefined, parseAppUpdate({ cmd: "serve", ...json }, []));
const errorsOf = (json: object, stored?: object): string[] =>
  ineffectiveViolations(appOf(json), stored && appOf(stored)).map(({ path, errors }) => `${path}: ${errors}`);
const bridged = (...portMappings: object[]) => ({
  networks: [{ mode: "container/bridge" }],
  container: { docker: { image: "a" }, portMappings },
});
const byRequests = { autoscale: { max: 2, requests: 5 } };
const notHttp = "/autoscale/requests: only HTTP requests";

test.each<[object, string]>([
  [{ labels: { HAPROXY_VHOST: "a" } }, "/labels/HAPROXY_VHOST: has no effect: did you mean HAPROXY_0_VHOST?"],
  [{ labels: { HAPROXY_1_VHOST: "a" } }, "the app has one port; the number in the label counts them from 0"],
  [{ labels: { HAPROXY_0_PATH: "/a" } }, "it needs HAPROXY_0_VHOST"],
  [{ labels: { HAPROXY_0_STICKY: "perhaps" } }, '/labels: label HAPROXY_0_STICKY is not valid: "perhaps"'],
  [{ labels: { provision_backup_schedule: "off" } }, "did you mean PROVISION_BACKUP_SCHEDULE?"],
  [{ labels: { PROVISION_METRIC_PATH: "/m" } }, "did you mean PROVISION_METRICS_PATH?"],
  [{ labels: { PROVISION_REPLICA_COUNT: "2" } }, "the prefix PROVISION_ is reserved"],
  [{ labels: { PROVISION_INTERNAL: "true" } }, "is a label of a port; move it there, or set internal: true"],
  [
    { portDefinitions: [{ labels: { HAPROXY_0_AUTH: "a" } }] },
    "/portDefinitions(0)/labels/HAPROXY_0_AUTH: the cluster does not read",
  ],
  [bridged({ labels: { PROVISION_INTERNL: "true" } }), "did you mean PROVISION_INTERNAL?"],
  [{ networks: [{ mode: "container/bridge", labels: { HAPROXY_GROUP: "a" } }] }, "/networks(0)/labels"],
  [
    { container: { docker: { image: "a", parameters: [{ key: "label", value: "HAPROXY_0_VHOST=a" }] } } },
    "/container/docker/parameters(0): the cluster does not read HAPROXY_0_VHOST here; move it to the app's labels",
  ],
  [{ env: { PROVISION_BACKUP_COMMAND: "dump" } }, "/env/PROVISION_BACKUP_COMMAND"],
  [{ autoscale: { max: 2, cpus: 70 } }, "not in percent; write 0.7 for 70% of a core"],
  [{ ...byRequests, ...bridged({ containerPort: 5432 }) }, notHttp],
  [{ ...byRequests, ...bridged({ containerPort: 443 }, { containerPort: 80 }) }, notHttp],
  [{ ...byRequests, ...bridged({ containerPort: 80, protocol: "udp" }) }, notHttp],
  [{ ...byRequests, labels: { HAPROXY_0_MODE: "tcp" } }, notHttp],
  [{ ...byRequests, labels: { HAPROXY_0_ENABLED: "false" } }, notHttp],
  [{ ...byRequests, internal: true }, notHttp],
])("%j is rejected, unless the stored app has it", (json, error) => {
  expect(errorsOf(json)).toEqual([expect.stringContaining(error)]);
  expect(errorsOf(json, {})).toHaveLength(1);
  expect(errorsOf({ ...json, instances: 3, mem: 64 }, json)).toEqual([]);
});

test.each<object>([
  { labels: { HAPROXY_DEPLOYMENT_GROUP: "a", HAPROXY_0_BACKEND_HEAD: "a", PROVISIONED_BY: "ci" } },
  { labels: { PROVISION_PREVIEW: "/previews/a/b", HAPROXY_0_PATH: "/a" } },
  { env: { HAPROXY_USER: "a", PROVISION_DATABASE: "true" } },
  bridged({ labels: { PROVISION_INTERNAL: "true", VIP_0: "/a:80" } }),
  { cpus: 16, autoscale: { max: 2, cpus: 12 } },
  { cpus: 0.1, autoscale: { max: 2, cpus: 2 } },
  byRequests,
  { ...byRequests, ...bridged({ containerPort: 5432 }), labels: { HAPROXY_0_MODE: "http" } },
  { ...byRequests, internal: true, labels: { HAPROXY_0_VHOST: "a.example.com" } },
  { ...byRequests, internal: true, healthChecks: [{ protocol: "HTTP" }] },
])("%j is accepted", (json) => {
  expect(errorsOf(json)).toEqual([]);
});
