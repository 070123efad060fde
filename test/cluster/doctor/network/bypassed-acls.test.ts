import { expect, test } from "vitest";
import { diagnoseCluster } from "../../operations/support/cluster-reports.ts";
import { snapshotOf } from "../../operations/support/fake-probe-output.ts";
import { probeDefinitions } from "../../operations/support/probe-definitions.ts";

const acl = { HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL: "192.0.2.0/24" };
const bridged = (hostPort: number) => ({ container: { portMappings: [{ hostPort }] } });
const setting = "first set cluster_close_task_ports: true";
const fixed = "remove hostPort and requirePorts";

async function diagnosesOf(definition: object, isClosed: boolean) {
  const { closesTaskPorts } = snapshotOf({ "task-ports": isClosed ? "set task_ports {" : "" }).details;
  const cluster = await probeDefinitions([{ id: "/admin", labels: acl, ...bridged(0), ...definition }]);
  return diagnoseCluster({ ...cluster, hosts: { s1: { details: { closesTaskPorts } } } });
}

test.each([
  ["an ACL and open task ports", {}, false, setting],
  ["basic authentication and open task ports", { labels: { HAPROXY_0_AUTH: "r:u:h" } }, false, setting],
  ["an ACL on a fixed host port", bridged(31_000), true, fixed],
  ["an ACL on a required port", { container: null, portDefinitions: [{}], requirePorts: true }, true, fixed],
])(
  "doctor warns that clients can bypass HAProxy's access control by connecting directly to an app with %s",
  async (_name, definition, isClosed, fix) => {
    expect(await diagnosesOf(definition, isClosed)).toMatchObject([
      {
        kind: "acl-bypassed",
        weight: "warning",
        hosts: ["s1"],
        what: expect.stringContaining("/admin"),
        fix: expect.stringContaining(fix),
      },
    ]);
  },
);

test.each([
  ["whose task ports are closed", {}, true],
  ["that is internal", { internal: true }, false],
  ["without restrictions", { labels: { HAPROXY_0_VHOST: "a.example.com" } }, false],
  ["whose ACL is for a port that it does not have", { labels: { HAPROXY_1_AUTH: "r:u:h" } }, false],
  ["that is stopped", { instances: 0, tasksRunning: 0, tasks: [] }, false],
])(
  "doctor does not warn about bypassable HAProxy access control for an app %s",
  async (_name, definition, isClosed) => {
    expect(await diagnosesOf(definition, isClosed)).toEqual([]);
  },
);

test("doctor does not warn about a fixed host port that the bridge has the firewall close", async () => {
  const apps = [{ id: "/admin", labels: acl, ...bridged(31_000) }];
  const cluster = await probeDefinitions(apps, [], { "/v2/volumes": { volumes: [] } });
  expect(diagnoseCluster({ ...cluster, hosts: { s1: { details: { internalPorts: [31_000] } } } })).toEqual(
    [],
  );
});
