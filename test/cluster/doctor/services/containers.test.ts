/** Tests findings about running but unreachable tasks, from the probe output of agents and proxies to the diagnosis. */
import { expect, test } from "vitest";
import { ago, app, diagnoseCluster, type HostOverrides } from "../../operations/support/cluster-reports.ts";
import { snapshotOf } from "../../operations/support/fake-probe-output.ts";

const forward = "-P FORWARD DROP\n-A FORWARD -o docker0 -j DOCKER";
const translate = "-P PREROUTING ACCEPT\n-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER";
const healthySections = {
  "docker-network": "forwards=1\tflags=0x1003",
  "docker-rules": `${forward}\n${translate}\nwhole`,
};
const agentWith = (sections: Readonly<Record<string, string>>): HostOverrides => ({
  details: {
    containers: snapshotOf({ ...healthySections, ...sections }).details.containers ?? {
      lacks: [],
      paused: [],
    },
  },
});
const unforwarded = { "docker-network": "forwards=0\tflags=0x1003" };

test.each([
  ["forwards no packets", unforwarded, "sysctl -w net.ipv4.ip_forward=1"],
  ["has its bridge down", { "docker-network": "forwards=1\tflags=0x1002" }, "ip link set docker0 up"],
  [
    "had its filter table flushed",
    { "docker-rules": `-P FORWARD DROP\n${translate}\nwhole` },
    "restart docker -l s1",
  ],
  ["has lost its bridge", { "docker-network": "", "docker-bridge": "docker0" }, "restart docker -l s1"],
  ["had all its rules flushed", { "docker-rules": "whole" }, "restart docker -l s1"],
])(
  "broken container networking is reported even before an app is affected (case: the agent %s)",
  (_, sections, command) => {
    expect(diagnoseCluster({ hosts: { s1: agentWith(sections) } })).toMatchObject([
      { kind: "containers-cut", hosts: ["s1"], fix: expect.stringContaining(command) },
    ]);
  },
);

test.each<[string, HostOverrides]>([
  ["is well", agentWith({})],
  ["was too busy to list its rules", agentWith({ "docker-rules": forward })],
  ["has custom Docker networking", agentWith({ "docker-network": "", "docker-rules": "" })],
  ["has another bridge", agentWith({ "docker-network": "", "docker-bridge": "br0" })],
  ["has moved its images elsewhere", agentWith({ "docker-layers-lost": "overlay2 /data/docker" })],
  ["has just started Docker", { ...agentWith(unforwarded), services: { docker: { startedAt: ago(5) } } }],
])("doctor reports no Docker network or storage fault for an agent that %s", (_, s1) => {
  expect(diagnoseCluster({ hosts: { s1 } })).toEqual([]);
});

const instance = (id: string, host: string) => ({ id, host, state: "TASK_RUNNING", stagedAt: ago(900) });

test("a paused task is reported, with its failing health check as an effect", () => {
  const s1 = agentWith({
    paused: "mesos-ab-1 /data,/var/lib/mesos/slaves/S0/frameworks/F/executors/www.1/runs/ab-1",
  });
  const instances = [{ ...instance("www.1", "s1"), complaint: "no answer" }];
  expect(diagnoseCluster({ hosts: { s1 }, apps: [app("/www", { unhealthy: 1, instances })] })).toMatchObject([
    {
      what: "www.1 on s1 is paused (docker pause)",
      fix: "provision exec s1 -b -- docker unpause mesos-ab-1",
      follows: [{ kind: "app-unhealthy" }],
    },
  ]);
});

test("a task's process that got SIGSTOP is reported, and other stopped processes are not", () => {
  const s1 = agentWith({ halted: "12 \n77 MESOS_TASK_ID=www.1\n78 MESOS_TASK_ID=www.1" });
  expect(diagnoseCluster({ hosts: { s1 } })).toMatchObject([
    {
      what: "a process of www.1 on s1 is suspended (SIGSTOP)",
      fix: "provision exec s1 -b -- kill -CONT 77 78",
    },
  ]);
});

const apps = [app("/www", { instances: [instance("www.1", "s1"), instance("www.2", "s2")] })];
function proxy(downSeconds?: number, { check = "* L4TOUT", backend = "UP", rule = "" } = {}): HostOverrides {
  const down = downSeconds === undefined ? "" : `app:www,www.1:31005,DOWN,${downSeconds},${check}\n`;
  const { haproxy } = snapshotOf({
    "haproxy-check": "code=0",
    "haproxy-mark": "mark=0123456789abcdef\thash=0123456789abcdef",
    "haproxy-backends": `${down}app:www,BACKEND,${backend},900,`,
  }).details;
  return { details: { haproxy, refusingRules: rule === "" ? [] : [rule] } };
}

const refused = { check: "L4CON" };

test.each([
  ["no other host for a minute", { m1: proxy(60), m2: proxy(60), s1: proxy() }, ["tasks-unreached"]],
  ["no other host for a few seconds", { m1: proxy(5), m2: proxy(5) }, []],
  ["one of two hosts", { m1: proxy(60), m2: proxy() }, ["proxy-cut"]],
  ["only one of two hosts for a few seconds", { m1: proxy(5), m2: proxy() }, []],
  ["one host that has also just started to fail", { m1: proxy(60), m2: proxy(5) }, []],
  [
    "no other host because it refuses connections",
    { m1: proxy(60, refused), m2: proxy(60, refused) },
    ["task-deaf"],
  ],
  [
    "one host while it refuses the other without a firewall rule",
    { m1: proxy(60, refused), m2: proxy() },
    [],
  ],
])(
  "doctor blames the agent, a proxy or the instance, depending on which proxies reach the instance (reached by %s)",
  (_, hosts, kinds) => {
    expect(diagnoseCluster({ apps, hosts }).map(({ kind }) => kind)).toEqual(kinds);
  },
);

test("unreachable instances are attributed to their agent's network or to a blocking firewall rule", () => {
  expect(diagnoseCluster({ apps, hosts: { m1: proxy(60), s1: agentWith(unforwarded) } })).toMatchObject([
    { kind: "containers-cut", follows: [{ kind: "tasks-unreached", hosts: ["s1"] }] },
  ]);
  const s1 = { details: { refusingRules: ["-A INPUT -p tcp --dport 31000:32000 -j DROP"] } };
  expect(diagnoseCluster({ apps, hosts: { m1: proxy(60), s1 } })).toMatchObject([
    { fix: "provision exec s1 -b -- iptables -D INPUT -p tcp --dport 31000:32000 -j DROP" },
  ]);
});

test.each([
  ["DROP", "L4TOUT"],
  ["REJECT", "L4CON"],
])(
  "a %s rule that blocks one proxy from the tasks is reported, with the 503 as an effect",
  (target, check) => {
    const rule = `-A OUTPUT -p tcp --dport 31000:32000 -j ${target}`;
    const m1 = proxy(60, { check, backend: "DOWN", rule });
    expect(diagnoseCluster({ apps, hosts: { m1, m2: proxy() } })).toMatchObject([
      {
        what: `HAProxy on m1 cannot reach /www on s1, but other hosts can: ${rule}`,
        fix: `provision exec m1 -b -- iptables -D OUTPUT -p tcp --dport 31000:32000 -j ${target}`,
        follows: [{ kind: "app-unserved" }],
      },
    ]);
  },
);

test("the fix for an instance that refuses all proxies is to kill it, unless it may be starting or is the only instance", () => {
  const hosts = { m1: proxy(60, refused), m2: proxy(60, refused) };
  const fixes = (...instances: ReturnType<typeof instance>[]) =>
    diagnoseCluster({ hosts, apps: [app("/www", { instances })] }).map(({ fix }) => fix);
  const [deaf, other] = [instance("www.1", "s1"), instance("www.2", "s2")];
  expect(fixes(deaf, other)).toEqual(["provision app kill /www www.1  # Marathon starts a replacement"]);
  expect(fixes({ ...deaf, stagedAt: ago(90) }, other)).toEqual([]);
  expect(fixes(deaf)).toEqual([]);
});

test("a proxy blocked by a known rule is reported separately from a partition between other hosts", () => {
  const m1 = proxy(60, { rule: "-A OUTPUT -p tcp --dport 31000:32000 -j DROP" });
  const shutPorts = [
    { host: "m2", port: 2181, service: "zookeeper", isSilent: true },
    { host: "m2", port: 5050, service: "mesos-master", isSilent: true },
    { host: "m2", port: 8080, service: "marathon", isSilent: true },
  ];
  const found = diagnoseCluster({ apps, hosts: { m1, m2: proxy(), m3: { details: { shutPorts } } } });
  expect(found.map(({ kind }) => kind)).toEqual(["host-cut", "proxy-cut"]);
});

test("an agent's rule that blocks two of three proxies is one finding", () => {
  const s1 = { details: { refusingRules: ["-A INPUT -p tcp --dport 31000:32000 -j DROP"] } };
  expect(diagnoseCluster({ apps, hosts: { m1: proxy(60), m2: proxy(60), m3: proxy(), s1 } })).toMatchObject([
    { kind: "proxy-cut", hosts: ["s1"], what: expect.stringContaining("on m1, m2 cannot") },
  ]);
});

test("an unresponsive Docker does not hide a fault in its network", () => {
  const s1 = { ...agentWith(unforwarded), services: { docker: { state: "unhealthy" } } };
  expect(diagnoseCluster({ hosts: { s1 } }).map(({ kind }) => kind)).toContain("containers-cut");
});

test("an app's failures are blamed on deleted Docker image layers, not on the app", () => {
  const s1 = agentWith({ "docker-layers-lost": "overlay2 /var/lib/docker" });
  const lastFailure = { at: ago(20), host: "s1", state: "TASK_FAILED", message: "no such file" };
  const ended = [20, 40, 60].map((seconds) => ({ app: "/www", at: ago(seconds) }));
  expect(
    diagnoseCluster({ hosts: { s1 }, apps: [app("/www", { lastFailure })], mesos: { ended } }),
  ).toMatchObject([{ kind: "data-removed", hosts: ["s1"], follows: [{ kind: "app-failing" }] }]);
});

test.each([
  ["on only one agent", ["s1", "s1", "s1"], 900, "slave-failing"],
  ["on several", ["s1", "s2", "s1"], 900, "app-failing"],
  ["on one agent while only its previous release runs elsewhere", ["s1", "s1", "s1"], 100, "app-failing"],
])(
  "doctor blames the agent only if the same app version exits there and runs elsewhere (case: the app exits %s)",
  (_, on, changedSeconds, kind) => {
    const ended = on.map((host, n) => ({ app: "/www", host, at: ago(5 + 20 * n) }));
    const www = app("/www", { changedAt: ago(changedSeconds), instances: [instance("www.2", "s2")] });
    expect(diagnoseCluster({ apps: [www], mesos: { ended } }).map((each) => each.kind)).toEqual([kind]);
  },
);

test.each([
  ["is complete", 3, 3, []],
  ["is pulling an image", 2, 3, []],
  ["is removing an image", 3, 2, []],
  ["has lost a snapshot", 2, 2, [{ kind: "data-removed", what: expect.stringContaining("/store") }]],
])(
  "a containerd image store is reported only if it has lost data (case: the store %s)",
  (_, before, after, findings) => {
    const s1 = agentWith({ "docker-snapshots": `root=/store\tlisted=3\tbefore=${before}\tafter=${after}` });
    expect(diagnoseCluster({ hosts: { s1 } })).toMatchObject(findings);
  },
);

test.each([
  ["/var/lib/containerd", 1, "docker image prune"],
  ["/var/lib/docker", 1, "du -xh"],
  ["/var/lib/containerd", 0, "du -xh"],
  ["/var/lib/docker", 0, "docker image prune"],
])(
  "an image prune is suggested only if the full disk holds Docker's images (full: %s; containerd snapshots: %i; command: %s)",
  (mount, listed, command) => {
    const { containers, fileSystems } = snapshotOf({
      "docker-snapshots": `root=/var/lib/containerd/overlayfs\tlisted=${listed}\tbefore=1\tafter=1`,
      disks: `99% 1% 100 ${mount}`,
    }).details;
    expect(
      diagnoseCluster({ hosts: { s1: { details: { ...(containers && { containers }), fileSystems } } } }),
    ).toMatchObject([{ kind: "disk-full", fix: expect.stringContaining(command) }]);
  },
);
