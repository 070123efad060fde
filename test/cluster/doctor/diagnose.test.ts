/** Tests the path from host snapshots to findings, their effects and the suggested commands. */
import { describe, expect, test } from "vitest";
import { hostCertificate, zooKeeperCertificate } from "../../../src/cluster/client/host-identity.ts";
import { diagnose } from "../../../src/cluster/doctor/diagnose.ts";
import { diagnosisText } from "../../../src/cluster/doctor/finding.ts";
import type { Drift } from "../../../src/cluster/doctor/hosts/drift.ts";
import {
  agent,
  ago,
  app,
  type ClusterOverrides,
  diagnoseCluster,
  now,
  reportOf,
} from "../operations/support/cluster-reports.ts";

const findingsOf = (cluster: ClusterOverrides, drifts: readonly Drift[] = []): string[] =>
  diagnoseCluster(cluster, drifts).map(({ kind, hosts, subject }) =>
    [kind, ...hosts, ...(subject === undefined ? [] : [subject])].join(" "),
  );

test("a healthy cluster has no findings", () => {
  expect(findingsOf({})).toEqual([]);
});

test("a cluster without its firewall is reported as open, in one finding", () => {
  const { hosts, ...rest } = reportOf({});
  const open = hosts.map((host) => ({
    ...host,
    services: host.services.filter(({ service }) => service !== "firewall"),
  }));
  const found = diagnose({ ...rest, hosts: open }, (command, after) => `${command} ${after}`);
  expect(found.map(({ kind, fix }) => [kind, fix])).toEqual([
    ["cluster-open", "run -e cluster_access=closed"],
  ]);
});

test("masters that still lack TLS are reported, unless a run is active or the firewall is missing too", () => {
  const found = (report = reportOf({})) =>
    diagnose(report, (command) => command, { drifts: [], unlocked: ["m1", "m2", "s1"] }).map(
      ({ kind, subject, hosts }) => [kind, subject, hosts],
    );
  expect(found()).toEqual([["cluster-open", "cluster_tls", ["m1", "m2"]]]);
  expect(found(reportOf({ hosts: { m1: { details: { isLocked: true } } } }))).toEqual([]);
  const { hosts, ...rest } = reportOf({});
  const bare = hosts.map((host) => ({ ...host, services: host.services.slice(0, -1) }));
  expect(found({ ...rest, hosts: bare }).map(([, subject]) => subject)).toEqual([undefined]);
});

describe("doctor raises no false alarm", () => {
  const young = { startedAt: ago(5) };
  const whole = reportOf({});
  const only = (name: string) => ({ ...whole, hosts: whole.hosts.filter(({ host }) => host === name) });

  test("services are not reported as missing if a host's probe is incomplete", () => {
    const busy = whole.hosts.map((host) =>
      host.host === "s1" && host.details
        ? { ...host, services: [], details: { ...host.details, isWhole: false } }
        : host,
    );
    expect(diagnose({ ...whole, hosts: busy }, String).map(({ kind }) => kind)).toEqual(["not-looked-at"]);
  });

  test.each(["m1", "m2", "s1"])("nothing is reported for a healthy cluster if only %s was probed", (name) => {
    expect(diagnose(only(name), String)).toEqual([]);
  });

  test.each<[string, ClusterOverrides]>([
    [
      "a service that was just started is not responding yet",
      { hosts: { s1: { services: { "mesos-slave": { state: "starting", ...young } } } } },
    ],
    [
      "a ZooKeeper that was just started has no leader yet",
      { hosts: { m2: { zooKeeper: "none", services: { zookeeper: young } } } },
    ],
    [
      "masters look for a leader after a restart",
      {
        hosts: {
          m1: { mesos: { leader: undefined }, services: { "mesos-master": young } },
          m2: { mesos: { leader: undefined } },
          m3: { mesos: { leader: undefined } },
        },
      },
    ],
    [
      "an agent that was just started is not registered yet",
      { hosts: { s1: { services: { "mesos-slave": young } } }, mesos: { agents: [agent("s2")] } },
    ],
    [
      "a new leader waits for an agent",
      { mesos: { electedAt: ago(10), agents: [agent("s2")], awaited: ["s1"] } },
    ],
    [
      "an app was posted seconds ago",
      {
        apps: [
          app("/www", { running: 0, waiting: { since: ago(5), delayedMs: 0, rejections: [], offers: 0 } }),
        ],
      },
    ],
    ["an app is suspended", { apps: [app("/www", { wanted: 0, running: 0 })] }],
    [
      "an agent is drained by a run in progress",
      {
        hosts: { m2: { details: { isLocked: true } } },
        mesos: { agents: [agent("s1", { isActive: false, isDeactivated: true }), agent("s2")] },
      },
    ],
    [
      "a run has written files and its restarts are still pending",
      {
        hosts: {
          m1: {
            details: { pendingSince: ago(20), isLocked: true },
            services: { marathon: { changedConfiguration: { path: "/etc/default/marathon", at: ago(20) } } },
          },
        },
      },
    ],
    [
      "a large disk is 92 percent full",
      {
        hosts: {
          s1: {
            details: {
              fileSystems: [{ mount: "/", usedPercent: 92, freeKb: 300_000_000, isReadOnly: false }],
            },
          },
        },
      },
    ],
    [
      "a server's journal shows errors that have been fixed",
      {
        hosts: {
          m2: {
            details: {
              ensemble: {
                myId: "2",
                servers: new Map([["2", "m2"]]),
                dataKb: 9,
                damage: "broken",
                badJava: "none",
              },
            },
            services: {
              haproxy: { conflictingOwner: { port: 80, pid: 7, program: "nginx", unit: undefined } },
            },
          },
        },
      },
    ],
    [
      "a service that was in a crash loop has run for a minute",
      { hosts: { m2: { services: { marathon: { restarts: 29, startedAt: ago(61) } } } } },
    ],
    ["a service was restarted months ago", { hosts: { s1: { services: { haproxy: { restarts: 9 } } } } }],
  ])("nothing is reported while %s", (_, cluster) => {
    expect(findingsOf(cluster)).toEqual([]);
  });
});

describe("findings about hosts:", () => {
  const disk = { mount: "/var/lib", usedPercent: 97, freeKb: 90_000, isReadOnly: false };
  test.each<[string, ClusterOverrides, string[]]>([
    ["off", { hosts: { s1: "off" } }, ["host-unreachable s1"]],
    ["a full disk", { hosts: { s1: { details: { fileSystems: [disk] } } } }, ["disk-full s1 /var/lib"]],
    [
      "no inodes",
      { hosts: { s1: { details: { fileSystems: [{ ...disk, usedPercent: 9, usedInodesPercent: 99 }] } } } },
      ["inodes-full s1 /var/lib"],
    ],
    [
      "a disk that turned read-only",
      { hosts: { s1: { details: { fileSystems: [{ ...disk, isReadOnly: true }] } } } },
      ["disk-read-only s1 /var/lib"],
    ],
    [
      "no memory",
      { hosts: { s1: { details: { memory: { totalKb: 8_000_000, availableKb: 100_000 } } } } },
      ["memory-low s1"],
    ],
    [
      "an OOM-killed process",
      {
        hosts: {
          s1: {
            details: { kills: [{ at: ago(60), what: "kernel: Out of memory: Killed process 7 (java)" }] },
          },
        },
      },
      ["memory-kill s1"],
    ],
    [
      "clock skew",
      { hosts: { s1: { details: { clockAheadMs: { least: 59_700, most: 60_300 } } } } },
      ["clock-apart s1"],
    ],
    ["pending handlers", { hosts: { s1: { details: { pendingSince: ago(86_400) } } } }, ["handlers-owed s1"]],
  ])('the host condition "%s" is reported', (_, cluster, kinds) => {
    expect(findingsOf(cluster)).toEqual(kinds);
  });

  const file = { path: "/var/lib/a b", kb: 90_000 };
  const many = [
    { path: "/var/lib/large", kb: 500_000, files: 9 },
    { path: "/var/lib/many", kb: 100, files: 90_000 },
  ];
  test.each([
    ["one file", { largestFile: file }, "truncate -s 0 '/var/lib/a b'"],
    [
      "many files",
      { largestFile: file, fullDirectories: many },
      "find /var/lib/large -maxdepth 1 -type f ! -name '*.backup' -delete",
    ],
    [
      "small files",
      { usedPercent: 50, usedInodesPercent: 100, fullDirectories: many },
      "find /var/lib/many -maxdepth 1 -type f ! -name '*.backup' -delete",
    ],
    [
      "container logs",
      { fullDirectories: [{ path: "/var/lib/docker/containers/a", kb: 500_000, files: 9 }] },
      "find /var/lib/docker/containers/a -maxdepth 1 -type f -name '*.log*' -delete",
    ],
    [
      "container logs in a custom data directory",
      { fullDirectories: [{ path: `/data/containers/${"a".repeat(64)}`, kb: 500_000, files: 9 }] },
      `find /data/containers/${"a".repeat(64)} -maxdepth 1 -type f -name '*.log*' -delete`,
    ],
    ["images", { mount: "/var/lib" }, "docker image prune --all --force"],
    ["unidentified files", { mount: "/var/log" }, "du -xh"],
  ])("a disk that is full of %s gets a command that frees space", (_, more, command) => {
    const [finding] = diagnoseCluster({
      hosts: { s1: { details: { fileSystems: [{ ...disk, ...more }] } } },
    });
    expect(finding?.fix).toContain(`provision exec s1 -b -- ${command}`);
  });

  test("an unprobed ZooKeeper server is not counted as down, and a rejected SSH login gets advice", () => {
    const trouble = {
      kind: "unreachable",
      said: "the host refused key a",
      advice: "log in with another key",
    } as const;
    const { hosts, ...rest } = reportOf({ hosts: { m3: { trouble, services: {} } } });
    const some = hosts
      .filter(({ host }) => host !== "m2")
      .map((host) => (host.host === "m3" ? { host: "m3", services: [], trouble } : host));
    expect(diagnose({ ...rest, hosts: some }, String)).toMatchObject([
      {
        kind: "host-unreachable",
        why: "a master is missing from the ZooKeeper quorum",
        fix: "log in with another key",
      },
    ]);
  });

  test("if no host is reachable, that is the only finding", () => {
    const hosts = { m1: "off", m2: "off", m3: "off", s1: "off", s2: "off" } as const;
    expect(findingsOf({ hosts })).toEqual(["all-unreachable"]);
  });
});

describe("names and ports between hosts", () => {
  const names = (m2: string) => [
    { name: "m1", addresses: ["10.0.0.1"], isSlow: false },
    { name: "m2", addresses: m2 === "" ? [] : [m2], isSlow: false },
  ];
  const well = { details: { names: names("10.0.0.2") } };
  const around = { m1: well, m2: well, m3: well, s1: well, s2: well };

  test.each([
    ["another address", "10.0.0.9"],
    ["nothing", ""],
  ])("a host that resolves a master's name to %s gets a command that fixes it", (_, address) => {
    const [finding, ...more] = diagnoseCluster({
      hosts: { ...around, s1: { details: { names: names(address) } } },
    });
    expect(more).toEqual([]);
    expect(finding).toMatchObject({ kind: "name-apart", hosts: ["s1"], subject: "m2" });
    expect(finding?.fix).toContain('echo "10.0.0.2 m2"');
  });

  const resolver = (address: string) => [`nameserver ${address}`, "search example.com"];
  const knows = (m1: string[], m2: string[], m3: string[]) =>
    [m1, m2, m3].map((addresses, n) => ({ name: `m${n + 1}`, addresses, isSlow: false }));
  const found = { names: knows(["10.0.0.1"], ["10.0.0.2"], ["10.0.0.3"]), resolver: resolver("10.0.0.53") };

  test("a dead name server is one finding, even if one name is in /etc/hosts", () => {
    const pinned = { details: { ...found, names: knows([], ["10.0.0.2"], []) } };
    const well = { details: found };
    expect(findingsOf({ hosts: { m1: well, m2: well, m3: well, s1: pinned } })).toEqual(["names-lost s1"]);
  });

  test("doctor reports a host's failed name resolution as the cause of its failed connections to the masters", () => {
    const shutPorts = [2181, 5050].map((port, n) => ({
      host: "m1",
      port,
      service: n === 0 ? "zookeeper" : "mesos-master",
      isSilent: false,
    }));
    const well = { details: found };
    const lost = { details: { ...found, names: knows([], [], []), shutPorts } };
    expect(findingsOf({ hosts: { m1: well, m2: well, m3: well, s2: well, s1: lost } })).toEqual([
      "names-lost s1",
    ]);
  });

  test.each([
    [
      "uses a different name server",
      { names: knows([], [], []), resolver: resolver("10.9.9.9") },
      `printf "%s\\n" "nameserver 10.0.0.53" "search example.com" >/etc/resolv.conf`,
    ],
    [
      "waits for an unreachable name server",
      { names: [{ name: "m1", addresses: [], isSlow: true }], resolver: resolver("10.9.9.9") },
      `printf "%s\\n" "nameserver 10.0.0.53" "search example.com" >/etc/resolv.conf`,
    ],
    [
      "lost its /etc/hosts",
      { ...found, names: knows([], [], []) },
      `printf "%s\\n" "10.0.0.1 m1" "10.0.0.2 m2" "10.0.0.3 m3" >>/etc/hosts`,
    ],
  ])(
    "a host that %s and resolves no names gets one finding, with a fix copied from the other hosts",
    (_, details, mend) => {
      const well = { details: found };
      const [finding, ...more] = diagnoseCluster({
        hosts: { m1: well, m2: well, m3: well, s2: well, s1: { details } },
        mesos: { agents: [agent("s2")] },
      });
      expect(more).toEqual([]);
      expect(finding).toMatchObject({ hosts: ["s1"], follows: [{ kind: "agent-missing" }] });
      expect(finding?.fix).toBe(`provision exec s1 -b -- sh -c '${mend}'`);
    },
  );

  describe("name resolution fails on all hosts:", () => {
    const configuredMasters = ["m1", "m2", "m3"];
    const everywhere = (names: ReturnType<typeof knows>) =>
      Object.fromEntries(
        ["m1", "m2", "m3", "s1", "s2"].map((host) => [
          host,
          { details: { names, configuredMasters, address: `10.0.0.${host.slice(1)}` } },
        ]),
      );

    test("if one master's name does not resolve, the fix uses the address that the master reports", () => {
      const [finding, ...more] = diagnoseCluster({
        hosts: everywhere(knows(["10.0.0.1"], [], ["10.0.0.3"])),
      });
      expect(more).toEqual([]);
      expect(finding).toMatchObject({
        kind: "name-apart",
        subject: "m2",
        hosts: ["m1", "m2", "m3", "s1", "s2"],
      });
      expect(finding?.fix).toContain('echo "10.0.0.2 m2"');
    });

    test("if no name resolves, as with a dead name server, there is one finding for all hosts", () => {
      const [finding, ...more] = diagnoseCluster({ hosts: everywhere(knows([], [], [])) });
      expect(more).toEqual([]);
      expect(finding).toMatchObject({ kind: "names-lost", hosts: ["m1", "m2", "m3", "s1", "s2"] });
      expect(finding?.fix).toContain('"10.0.0.1 m1" "10.0.0.2 m2" "10.0.0.3 m3" >>/etc/hosts');
    });

    test("if only the name of a master that is down does not resolve, only that master is reported", () => {
      const hosts = { ...everywhere(knows(["10.0.0.1"], ["10.0.0.2"], [])), m3: "off" } as const;
      expect(findingsOf({ hosts })).toEqual(["host-unreachable m3"]);
    });

    test("unresolvable inventory names that no daemon uses are not reported", () => {
      const names = knows([], [], []);
      expect(findingsOf({ hosts: { m1: { details: { names } }, s1: { details: { names } } } })).toEqual([]);
    });
  });

  test("another host's loopback name server is not suggested as a fix", () => {
    const well = { details: { ...found, resolver: resolver("127.0.0.53") } };
    const lost = { details: { names: knows([], [], []), resolver: resolver("10.9.9.9") } };
    const [finding] = diagnoseCluster({ hosts: { m1: well, m2: well, m3: well, s2: well, s1: lost } });
    expect(finding?.fix).toContain("10.0.0.1 m1");
  });

  test("a master that resolves its own name to loopback is reported", () => {
    expect(findingsOf({ hosts: { ...around, m2: { details: { names: names("127.0.1.1") } } } })).toEqual([
      "name-apart m2 m2",
    ]);
  });

  test("a blocked port is reported once, with the rule to delete and its effects", () => {
    const shut = {
      details: { shutPorts: [{ host: "m1", port: 5050, service: "mesos-master", isSilent: true }] },
    };
    const rules = ["-A INPUT -p tcp -m tcp --dport 5050 -j DROP"];
    const found = diagnoseCluster({
      hosts: { m1: { details: { refusingRules: rules } }, s1: shut, s2: shut },
      mesos: { agents: [] },
    });
    expect(found).toMatchObject([
      {
        kind: "port-shut",
        hosts: ["m1"],
        fix: "provision exec m1 -b -- iptables -D INPUT -p tcp -m tcp --dport 5050 -j DROP",
        follows: [{ kind: "agent-missing", hosts: ["s1", "s2"] }],
      },
    ]);
  });

  test.each([
    ["-A INPUT -p tcp -m multiport --dports 80,5000:5100 -j REJECT", "iptables -D INPUT -p tcp"],
    [
      "nft delete rule inet filter input handle 4 # \t\ttcp dport { 80, 5050 } drop # handle 4",
      "nft delete rule inet filter input handle 4",
    ],
    ["-A INPUT -p tcp --dport 50 -j DROP", "nft list ruleset"],
  ])("a port blocked by %j gets the fix %j", (rule, command) => {
    const shutPorts = [{ host: "m1", port: 5050, service: "mesos-master", isSilent: true }];
    const hosts = { m1: { details: { refusingRules: [rule] } }, s1: { details: { shutPorts } } };
    expect(diagnoseCluster({ hosts }).map(({ fix }) => fix)).toEqual([
      expect.stringContaining(`provision exec m1 -b -- ${command}`),
    ]);
  });

  test("if both ends block a port, the listening host is fixed first", () => {
    const shutPorts = [{ host: "m2", port: 5050, service: "mesos-master", isSilent: true }];
    const refusingRules = ["-A INPUT -p tcp --dport 5050 -j DROP"];
    const hosts = { m1: { details: { refusingRules, shutPorts } }, m2: { details: { refusingRules } } };
    expect(diagnoseCluster({ hosts }).map(({ fix }) => fix)).toEqual([
      "provision exec m2 -b -- iptables -D INPUT -p tcp --dport 5050 -j DROP",
    ]);
  });

  test.each<[string, readonly string[], string]>([
    ["a policy", [], "iptables -I INPUT -s 10.0.0.8,10.0.0.9 -j ACCEPT"],
    [
      "ufw",
      ["-A ufw-user-limit -j REJECT"],
      "sh -c 'for each in 10.0.0.8 10.0.0.9; do ufw allow from $each; done'",
    ],
  ])("if %s blocks everything, the fix admits only the cluster's hosts", (_, rules, command) => {
    const shutPorts = [{ host: "m1", port: 5050, service: "mesos-master", isSilent: true }];
    const hosts = {
      m1: { details: { refusingRules: [":INPUT DROP [0:0]", ...rules] } },
      s1: { details: { shutPorts, address: "10.0.0.8" } },
      s2: { details: { shutPorts, address: "10.0.0.9" } },
    };
    expect(diagnoseCluster({ hosts }).map(({ fix }) => fix)).toEqual([`provision exec m1 -b -- ${command}`]);
  });

  test.each([
    [
      "time zone",
      (name: string) => ({
        zone: name === "s1" ? { offset: "+0900", name: "Asia/Tokyo" } : { offset: "+0000", name: "Etc/UTC" },
      }),
      ["zone-apart s1", "timedatectl set-timezone Etc/UTC"],
    ],
    [
      "MTU",
      (name: string) => ({ card: { name: "eth0", mtu: name === "s1" ? 9000 : 1500 } }),
      ["mtu-apart s1", "ip link set eth0 mtu 1500"],
    ],
  ])(
    "a setting that differs from the other hosts' is reported on one host, but assumed intentional on two (setting: %s)",
    (_, of, [kind, command]) => {
      const hosts = (...odd: readonly string[]) =>
        Object.fromEntries(
          ["m1", "m2", "m3", "s1", "s2"].map((name) => [
            name,
            { details: of(odd.includes(name) ? "s1" : "") },
          ]),
        );
      const [finding, ...more] = diagnoseCluster({ hosts: hosts("s1") });
      expect([more, findingsOf({ hosts: hosts("s1") })]).toEqual([[], [kind]]);
      expect(finding?.fix).toBe(`provision exec s1 -b -- ${command}`);
      expect(findingsOf({ hosts: hosts("s1", "s2") })).toEqual([]);
    },
  );

  test("a host with a smaller MTU, as behind a tunnel, is not reported", () => {
    const card = (mtu: number) => ({ details: { card: { name: "eth0", mtu } } });
    const others = { m1: card(1500), m2: card(1500), m3: card(1500), s2: card(1500) };
    expect(findingsOf({ hosts: { ...others, s1: card(1450) } })).toEqual([]);
  });

  test("a connection tracking table is reported from 90% full", () => {
    const follows = (used: number) => ({
      hosts: { s1: { details: { connections: { used, limit: 1000 } } } },
    });
    expect([findingsOf(follows(900)), findingsOf(follows(899))]).toEqual([["connections-exhausted s1"], []]);
  });

  test("a host that another cannot reach at all is reported once, with the route to delete", () => {
    const ports = [
      { port: 2181, service: "zookeeper" },
      { port: 5050, service: "mesos-master" },
      { port: 8080, service: "marathon" },
    ];
    const shutPorts = ports.map((port) => ({ ...port, host: "m2", isSilent: true }));
    const details = { shutPorts, names: names("10.0.0.2"), refusingRules: ["blackhole 10.0.0.2"] };
    expect(diagnoseCluster({ hosts: { s1: { details } } })).toMatchObject([
      { kind: "host-cut", fix: "provision exec s1 -b -- ip route del blackhole 10.0.0.2" },
    ]);
  });

  test.each([
    ["its address", "-A INPUT -s 10.0.0.9/32 -j DROP"],
    ["its network", "-A INPUT -s 10.0.0.0/24 -j REJECT"],
  ])(
    "doctor reports a firewall rule that blocks another cluster host, with the command that deletes it (host matched by %s)",
    (_, rule) => {
      const shutPorts = [2181, 5050, 8080].map((port, n) => ({
        host: "m2",
        port,
        service: ["zookeeper", "mesos-master", "marathon"][n] ?? "",
        isSilent: true,
      }));
      const rules = ["-A INPUT -s 10.1.0.0/16 -j DROP", rule];
      const hosts = {
        m2: { details: { refusingRules: rules, address: "10.0.0.2" } },
        s1: { details: { shutPorts, address: "10.0.0.9" } },
      };
      expect(diagnoseCluster({ hosts }).map(({ kind, fix }) => [kind, fix])).toEqual([
        ["host-cut", `provision exec m2 -b -- iptables -D ${rule.slice(3)}`],
      ]);
    },
  );

  test("the port of a stopped service is not reported as blocked", () => {
    const shut = {
      details: { shutPorts: [{ host: "m2", port: 5050, service: "mesos-master", isSilent: false }] },
    };
    expect(
      findingsOf({ hosts: { m2: { services: { "mesos-master": { state: "inactive" } } }, s1: shut } }),
    ).toEqual(["service-down m2 mesos-master"]);
  });
});

describe("findings about services:", () => {
  test.each<[string, ClusterOverrides, string, string]>([
    [
      "stopped",
      { hosts: { s1: { services: { haproxy: { state: "inactive" } } } } },
      "service-down s1 haproxy",
      "provision start haproxy -l s1",
    ],
    [
      "hung",
      { hosts: { s1: { services: { "haproxy-bridge": { state: "unhealthy" } } } } },
      "service-hung s1 haproxy-bridge",
      "provision restart haproxy-bridge -l s1",
    ],
    [
      "in a crash loop",
      { hosts: { m2: { services: { marathon: { restarts: 7, startedAt: ago(3), state: "activating" } } } } },
      "service-crashing m2 marathon",
      "provision run -l m2 && provision restart marathon -l m2  # provision logs marathon -l m2 shows the error",
    ],
    [
      "not enabled at boot",
      { hosts: { s1: { services: { haproxy: { enabled: false } } } } },
      "service-disabled s1 haproxy",
      "provision exec s1 -b -- systemctl enable haproxy",
    ],
    [
      "running with an outdated configuration",
      {
        hosts: {
          s1: {
            services: { docker: { changedConfiguration: { path: "/etc/docker/daemon.json", at: ago(60) } } },
          },
        },
      },
      "service-stale s1 docker",
      "provision restart docker -l s1",
    ],
    [
      "running out of file descriptors",
      { hosts: { s1: { services: { haproxy: { openFiles: { used: 95, limit: 100 } } } } } },
      "files-exhausted s1 haproxy",
      "provision restart haproxy -l s1",
    ],
  ])("a service that is %s is reported with its fix", (_, cluster, kind, fix) => {
    expect(findingsOf(cluster)).toEqual([kind]);
    expect(diagnoseCluster(cluster)[0]?.fix).toBe(fix);
  });

  test.each([
    ["marathon", "/etc/marathon/conf/a"],
    ["docker", "/etc/docker/daemon.json"],
    ["mesos-master", "/var/log/mesos"],
  ])("the fix for a file that keeps %s from starting moves it aside and reruns the roles", (name, file) => {
    const service = { state: "activating", restarts: 5, startedAt: ago(3), badFile: file, advice: "x" };
    const host = name === "docker" ? "s1" : "m2";
    expect(diagnoseCluster({ hosts: { [host]: { services: { [name]: service } } } })[0]?.fix).toBe(
      `provision exec ${host} -b -- sh -c 'cp -b ${file} /root/ && rm ${file} || test ! -e ${file}' && provision run -l ${host} && provision restart ${name} -l ${host}${name === "docker" ? " --now" : ""}  # its log suggests: x`,
    );
  });

  test("a stopping service is reported only once it has taken longer than a normal restart", () => {
    const ending = (seconds: number) =>
      findingsOf({
        hosts: { m2: { services: { marathon: { state: "deactivating", since: ago(seconds) } } } },
      });
    expect(ending(3)).toEqual([]);
    expect(ending(60)).toEqual(["service-down m2 marathon"]);
  });

  test.each(["/etc/provision/tls/host.pem", "/etc/a'; reboot; '", "/var/lib/x"])(
    "the fix never moves a rejected file aside if it is a certificate or has an unsafe path (file: %s)",
    (badFile) => {
      const services = { marathon: { state: "failed", badFile } };
      expect(diagnoseCluster({ hosts: { m2: { services } } })[0]?.fix).toBe(
        "provision restart marathon -l m2",
      );
    },
  );

  test("the fix reinstalls a runtime that cannot start, and restarts a dependency that a service is waiting for", () => {
    const said = "exec: /opt/provision/current/bin/node: Permission denied";
    const services = {
      "mesos-slave": { state: "activating", restarts: 5, startedAt: ago(3), said },
      docker: { state: "unhealthy", waitsFor: "containerd" },
      "haproxy-bridge": { program: "/opt/provision/0123456789abcdef/bin/node (deleted)" },
    };
    const found = diagnoseCluster({ hosts: { s1: { services } } });
    expect(found).toMatchObject([
      { kind: "service-hung", fix: "provision exec s1 -b -- systemctl restart containerd" },
      { kind: "program-deleted", weight: "failure", follows: [{ kind: "service-crashing" }] },
    ]);
    expect(found[1]?.fix).toMatch(
      /-- sh -c 'rm -rf .*' && provision run -l s1 && provision restart mesos-slave -l s1 && provision restart haproxy-bridge/,
    );
  });

  test("a runtime that was repaired seconds ago is not reported, despite old journal lines", () => {
    const said = "exec: /opt/provision/current/bin/node: Permission denied";
    const restartedAt = [ago(23), ago(20), ago(17)];
    const services = { "mesos-slave": { restarts: 9, restartedAt, startedAt: ago(17), said } };
    expect(diagnoseCluster({ hosts: { s1: { services } } })).toEqual([]);
  });

  test("reinstalling the runtime also restarts the daemons that are still running", () => {
    const said = "exec: /opt/provision/current/bin/node: Permission denied";
    const services = { marathon: { state: "activating", restarts: 5, startedAt: ago(3), said } };
    const [found] = diagnoseCluster({ hosts: { m2: { services } } });
    expect(found?.fix.match(/(?<=restart )\S+/g)).toEqual(["mesos-master", "marathon", "haproxy-bridge"]);
  });

  test("a repaired runtime is not reinstalled, despite old journal lines", () => {
    const said = "exec: /opt/provision/current/bin/node: Permission denied";
    const service = { restarts: 9, said, startedAt: ago(45) };
    const found = diagnoseCluster({ hosts: { s1: { services: { "mesos-slave": service } } } });
    expect(found.map(({ kind }) => kind)).toEqual(["service-crashing"]);
    expect(found[0]?.fix).not.toContain("rm ");
  });

  test("an app that fails on its own is not an effect of an unreachable agent", () => {
    const lastFailure = { at: ago(20), host: "s2", state: "TASK_FAILED", message: "exit 3" };
    const ended = [20, 40, 60].map((seconds) => ({ app: "/www", at: ago(seconds) }));
    const apps = [app("/www", { lastFailure })];
    expect(findingsOf({ hosts: { s1: "off" }, apps, mesos: { ended } })).toEqual([
      "host-unreachable s1",
      "app-failing /www",
    ]);
    const docker = { services: { docker: { state: "failed" } } };
    expect(findingsOf({ hosts: { s2: docker }, apps, mesos: { ended } })).toEqual(["service-down s2 docker"]);
  });

  test("agent hosts without mesos-slave are reported, even if no host has that service", () => {
    const { hosts, ...rest } = reportOf({ mesos: { agents: [] } });
    const bare = hosts.map((host) => ({
      ...host,
      services: host.services.filter(({ service }) => service !== "mesos-slave"),
    }));
    // The service's files are missing too.
    const drifts = [{ host: "s1", paths: ["/etc/mesos-slave/ip"] }];
    const found = diagnose({ ...rest, hosts: bare }, (command, after) => `${command} ${after}`, { drifts });
    expect(found).toMatchObject([
      {
        kind: "service-missing",
        what: "mesos-slave is not installed on s1, s2",
        fix: "run -l s1,s2",
        follows: [{ kind: "files-edited" }],
      },
    ]);
  });

  test("the fix for a master that became an agent disables its master daemons", () => {
    const { hosts, ...rest } = reportOf({});
    const ofMaster = hosts[0]?.services.slice(0, 3) ?? [];
    const mixed = hosts.map((each) =>
      each.host === "s1" ? { ...each, services: [...ofMaster, ...each.services] } : each,
    );
    expect(diagnose({ ...rest, hosts: mixed }, (command, after) => `${command} ${after}`)).toMatchObject([
      { kind: "master-former", fix: "exec s1 -b -- systemctl disable --now zookeeper mesos-master marathon" },
    ]);
  });

  test("a decommissioned agent that became a master is not reported for its stopped mesos-slave", () => {
    const { hosts, ...rest } = reportOf({
      hosts: { s1: { services: { "mesos-slave": { state: "inactive", enabled: false } } } },
    });
    const retired = hosts.find(({ host }) => host === "s1")?.services.filter(({ enabled }) => !enabled) ?? [];
    const moved = reportOf({}).hosts.map((each) =>
      each.host === "m2" ? { ...each, services: [...retired, ...each.services] } : each,
    );
    expect(retired).toHaveLength(1);
    expect(diagnose({ ...rest, hosts: moved }, String)).toEqual([]);
  });

  test("agent services are not reported as missing on masters just because one master is also an agent", () => {
    const { hosts, ...rest } = reportOf({ mesos: { agents: ["s1", "s2", "m2"].map((name) => agent(name)) } });
    const ofSlave = hosts.at(-1)?.services.slice(0, 2) ?? [];
    const mixed = hosts.map((each) =>
      each.host === "m2" ? { ...each, services: [...ofSlave, ...each.services] } : each,
    );
    expect(diagnose({ ...rest, slaves: [...rest.slaves, "m2"], hosts: mixed }, String)).toEqual([]);
  });

  test("the fix for a new host provisions all hosts, because they must admit it", () => {
    const { hosts, ...rest } = reportOf({});
    const bare = hosts.map((host) => (host.host === "s2" ? { ...host, services: [] } : host));
    const found = diagnose({ ...rest, hosts: bare }, (command, after = "") => `${command} ${after}`.trim());
    expect(found).toContainEqual(expect.objectContaining({ kind: "service-missing", fix: "run" }));
  });

  test("a masked unit yields one finding, and its unit file is not also reported as drift", () => {
    const drifts = [{ host: "m2", paths: ["/etc/systemd/system/marathon.service"] }];
    expect(findingsOf({ hosts: { m2: { services: { marathon: { state: "masked" } } } } }, drifts)).toEqual([
      "service-down m2 marathon",
    ]);
  });

  test("fixes for the firewall use its unit name, provision-firewall", () => {
    const fixes = [{ state: "masked" }, { enabled: false }].map(
      (firewall) => diagnoseCluster({ hosts: { s1: { services: { firewall } } } })[0]?.fix,
    );
    expect(fixes).toEqual([
      "provision exec s1 -b -- systemctl unmask provision-firewall && provision run -l s1",
      "provision exec s1 -b -- systemctl enable provision-firewall",
    ]);
  });

  test("a process that holds a service's port is reported, with a command that stops it", () => {
    const ill = (unit: string | undefined) => ({
      hosts: {
        s1: {
          services: {
            haproxy: { state: "failed", conflictingOwner: { port: 80, pid: 12, program: "nginx", unit } },
          },
        },
      },
    });
    expect(diagnoseCluster(ill("nginx"))).toMatchObject([
      {
        kind: "port-taken",
        what: "haproxy cannot listen on port 80 on s1: the port is in use by nginx (PID 12)",
        fix: "provision exec s1 -b -- systemctl disable --now nginx && provision restart haproxy -l s1  # check first that nginx is not needed",
        follows: [{ kind: "service-down" }],
      },
    ]);
    expect(diagnoseCluster(ill(undefined))[0]?.fix).toContain("-- kill 12 &&");
    expect(findingsOf(ill("marathon"))).toEqual(["service-down s1 haproxy"]);
  });

  test("a systemd drop-in is reported as the cause of its service's failure", () => {
    const dropIns = ["/etc/systemd/system/marathon.service.d/override.conf"];
    const crashing = { dropIns, restarts: 5, startedAt: ago(3), state: "activating" };
    expect(diagnoseCluster({ hosts: { m2: { services: { marathon: crashing } } } })).toMatchObject([
      {
        kind: "unit-overridden",
        fix: `provision exec m2 -b -- sh -c 'rm ${dropIns[0]} && systemctl daemon-reload' && provision restart marathon -l m2`,
        follows: [{ kind: "service-crashing" }],
      },
    ]);
    const limited = { dropIns, openFiles: { used: 20, limit: 24 } };
    expect(findingsOf({ hosts: { m2: { services: { marathon: limited } } } })).toEqual([
      "unit-overridden m2 marathon",
    ]);
    // A drop-in for a healthy Docker, such as a proxy for pulls, is not a problem.
    const docker = (more: object): ClusterOverrides => ({
      hosts: { s1: { services: { docker: { dropIns, ...more } } } },
    });
    expect(findingsOf(docker({}))).toEqual([]);
    expect(findingsOf(docker({ state: "failed" }))).toEqual(["unit-overridden s1 docker"]);
  });

  test("a hung service is blamed on exhausted file descriptors, and a suspended one on SIGSTOP instead of edited files", () => {
    const hung = (more: object): ClusterOverrides => ({
      hosts: { m2: { services: { marathon: { state: "unhealthy", ...more } } } },
    });
    const drifts = [{ host: "m2", paths: ["/etc/default/marathon"] }];
    expect(diagnoseCluster(hung({ openFiles: { used: 24, limit: 24 } }))).toMatchObject([
      { kind: "files-exhausted", follows: [{ kind: "service-hung" }] },
    ]);
    expect(diagnoseCluster(hung({}), drifts)).toHaveLength(1);
    const found = diagnoseCluster(hung({ isHalted: true }), drifts);
    expect(found.map(({ kind, fix }) => [kind, fix])).toEqual([
      ["service-hung", "provision exec m2 -b -- systemctl kill --signal=CONT marathon"],
      ["files-edited", expect.anything()],
    ]);
  });

  test("a service that is stopped on several hosts is reported once", () => {
    const stopped = { services: { haproxy: { state: "inactive" } } };
    const [finding] = diagnoseCluster({ hosts: { s1: stopped, s2: stopped } });
    expect(finding).toMatchObject({
      what: "haproxy on s1, s2 is stopped",
      fix: "provision start haproxy -l s1,s2",
    });
  });

  test("a daemon with a different version than on other hosts is reported", () => {
    const runs = (version: string) => ({
      services: { marathon: { program: `/opt/provision/${version}/bin/node` } },
    });
    const [a, b] = ["a".repeat(16), "b".repeat(16)];
    const hosts = { m1: runs(a), m2: runs(b), m3: runs(a) };
    expect(findingsOf({ hosts })).toEqual(["version-apart"]);
    // Units are the same for every version.
    const edited = [{ host: "m2", paths: ["/etc/systemd/system/marathon.service"] }];
    expect(diagnoseCluster({ hosts }, edited).map(({ kind }) => kind)).toContain("files-edited");
  });

  test("a full disk is reported as the cause of its host's failed daemons", () => {
    const fileSystems = [{ mount: "/", usedPercent: 100, freeKb: 0, isReadOnly: false }];
    const services = { marathon: { state: "failed" }, "mesos-master": { state: "failed" } };
    expect(diagnoseCluster({ hosts: { m2: { details: { fileSystems }, services } } })).toMatchObject([
      { kind: "disk-full", follows: [{ subject: "mesos-master" }, { subject: "marathon" }] },
    ]);
  });

  test("edited files are reported as the cause of a failed service", () => {
    const drifts = [{ host: "m2", paths: ["/etc/zookeeper/conf/zoo.cfg"] }];
    const cluster: ClusterOverrides = {
      hosts: { m2: { zooKeeper: "none", services: { zookeeper: { state: "failed" } } } },
    };
    expect(diagnoseCluster(cluster, drifts)).toMatchObject([
      { kind: "files-edited", hosts: ["m2"], follows: [{ kind: "service-down" }] },
    ]);
  });
});

describe("findings about ZooKeeper:", () => {
  const down = { zooKeeper: "none", services: { zookeeper: { state: "inactive" } } } as const;
  const waits = { mesos: { leader: undefined }, marathon: { leader: undefined, version: undefined } };

  test("stopped servers are reported as the cause of a lost quorum and missing leaders", () => {
    expect(
      diagnoseCluster({
        hosts: { m1: { ...waits, zooKeeper: "none" }, m2: { ...waits, ...down }, m3: { ...waits, ...down } },
      }),
    ).toMatchObject([
      {
        kind: "service-down",
        what: "zookeeper on m2, m3 is stopped",
        fix: "provision start zookeeper -l m2,m3",
        follows: [{ kind: "no-quorum" }, { kind: "no-leader" }, { kind: "no-leader" }],
      },
    ]);
  });

  test("a server outside the quorum is reported as an effect of its wrong myid", () => {
    const servers = new Map([
      ["1", "m1"],
      ["2", "m2"],
      ["3", "m3"],
    ]);
    const ids = (myId: string) => ({ details: { ensemble: { myId, servers, dataKb: 100 } } });
    const hosts = { m1: ids("1"), m2: ids("2"), m3: { ...ids("2"), zooKeeper: "none" as const } };
    expect(diagnoseCluster({ hosts })).toMatchObject([
      { kind: "id-wrong", hosts: ["m3"], follows: [{ kind: "server-apart", hosts: ["m3"] }] },
    ]);
    expect(diagnoseCluster({ hosts })[0]?.what).toBe(
      "ZooKeeper on m3 has myid 2 (the same as m2), but zoo.cfg lists it as server 3",
    );
  });

  test("root-owned data is reported as the cause of a crashing server", () => {
    const ensemble = {
      myId: "2",
      servers: new Map([["2", "m2"]]),
      dataKb: 9,
      wrongOwnerFile: "/var/lib/zookeeper/version-2/log.1",
    };
    const services = { zookeeper: { restarts: 9, startedAt: ago(2), state: "activating" } };
    expect(
      diagnoseCluster({ hosts: { m2: { zooKeeper: "none", details: { ensemble }, services } } }),
    ).toMatchObject([
      {
        kind: "data-foreign",
        fix: "provision exec m2 -b -- chown -R zookeeper: /var/lib/zookeeper && provision restart zookeeper -l m2",
        follows: [{ kind: "service-crashing" }],
      },
    ]);
  });

  test("the fix for unreadable data moves it aside, so that the server resyncs", () => {
    const ensemble = {
      myId: "2",
      servers: new Map([["2", "m2"]]),
      dataKb: 9,
      dataDirectory: "/data",
      damage: "it is broken",
    };
    const services = { zookeeper: { restarts: 9, startedAt: ago(2), state: "activating" } };
    const [finding, ...more] = diagnoseCluster({
      hosts: { m2: { zooKeeper: "none", details: { ensemble }, services } },
    });
    expect(more).toEqual([]);
    expect(finding).toMatchObject({
      kind: "data-damaged",
      what: "ZooKeeper on m2 cannot read its data: it is broken",
      follows: [{ kind: "service-crashing" }],
    });
    expect(finding?.fix).toContain(
      "sh -c 'cd /data && mv version-2 damaged-$(date +%s)' && provision restart zookeeper -l m2",
    );
  });

  test("a standalone server and oversized data are reported", () => {
    expect(findingsOf({ hosts: { m2: { zooKeeper: "standalone" } } })).toEqual(["server-alone m2"]);
    const ensemble = { myId: "2", servers: new Map([["2", "m2"]]), dataKb: 5_000_000 };
    expect(findingsOf({ hosts: { m2: { details: { ensemble } } } })).toEqual(["data-grows m2 zookeeper"]);
  });
});

describe("findings about Mesos and Marathon:", () => {
  test.each<[string, ClusterOverrides, string[]]>([
    ["two leaders", { hosts: { m3: { mesos: { leader: "m3:5050" } } } }, ["two-leaders mesos-master"]],
    ["an agent that is missing", { mesos: { agents: [agent("s2")] } }, ["agent-missing s1"]],
    [
      "a disconnected agent",
      { mesos: { agents: [agent("s1", { isActive: false }), agent("s2")] } },
      ["agent-missing s1"],
    ],
    [
      "an agent that was left drained",
      { mesos: { agents: [agent("s1", { isActive: false, isDeactivated: true }), agent("s2")] } },
      ["agent-drained s1"],
    ],
    [
      "a drained agent that has a different name in Mesos",
      {
        hosts: { s1: { details: { address: "10.0.0.7" } } },
        mesos: { agents: [agent("x1", { ip: "10.0.0.7", isDeactivated: true }), agent("x2")] },
      },
      ["agent-drained s1"],
    ],
    [
      "a drained agent that is not running",
      {
        hosts: { s1: { services: { "mesos-slave": { state: "inactive" } } } },
        mesos: { agents: [agent("s1", { isActive: false, isDeactivated: true }), agent("s2")] },
      },
      ["service-down s1 mesos-slave"],
    ],
    [
      "an agent that is registered twice",
      { mesos: { agents: [agent("s1"), agent("s1"), agent("s2")] } },
      ["agent-twice s1"],
    ],
    [
      "a second agent on one host",
      { mesos: { agents: [agent("s1"), agent("s1", { port: 5052 }), agent("s2")] } },
      ["agent-twice s1"],
    ],
    [
      "a second agent that was stopped",
      { mesos: { agents: [agent("s1"), agent("s1", { port: 5052, isActive: false }), agent("s2")] } },
      [],
    ],
    [
      "a disconnected framework",
      { mesos: { frameworks: [{ name: "marathon", hostname: "m1", isConnected: false }] } },
      ["framework-apart marathon"],
    ],
  ])(
    "doctor reports Mesos and Marathon faults by their root cause, and ignores harmless states (case: %s)",
    (_, cluster, kinds) => {
      expect(findingsOf(cluster)).toEqual(kinds);
    },
  );

  const waiting = {
    since: ago(300),
    delayedMs: 0,
    rejections: [{ reason: "InsufficientMemory", agents: 2 }],
    offers: 2,
  };
  const failure = { at: ago(20), host: "s1", state: "TASK_FAILED", message: "pull access denied for nope" };
  test.each<[string, Partial<Parameters<typeof app>[1]>, string]>([
    [
      "waits",
      { running: 0, waiting },
      "app /www cannot be placed on an agent: 2 agents have insufficient memory",
    ],
    [
      "finds no agent with Docker",
      { running: 0, waiting: { ...waiting, rejections: [{ reason: "NoDocker", agents: 2 }] } },
      "app /www cannot be placed on an agent: 2 agents have no Docker support",
    ],
    [
      "fails",
      { running: 1, lastFailure: failure, waiting: { ...waiting, delayedMs: 9000 } },
      "app /www is in a crash loop: pull access denied for nope",
    ],
    [
      "is unhealthy",
      {
        unhealthy: 1,
        instances: [{ id: "a", host: "s1", state: "TASK_RUNNING", stagedAt: ago(99), complaint: "HTTP 500" }],
      },
      "app /www fails its health check: HTTP 500",
    ],
    [
      "waits for its image",
      { running: 1, instances: [{ id: "a", host: "s1", state: "TASK_STAGING", stagedAt: ago(301) }] },
      "app /www is stuck starting on s1: its image or files are still downloading",
    ],
    ["is stuck deploying", { deployingSince: ago(3600) }, "the deployment of app /www is stuck"],
  ])(
    "the finding for a broken app names the app and says what is wrong with it (case: the app %s)",
    (_, more, what) => {
      expect(diagnoseCluster({ apps: [app("/www", more)] }).map((each) => each.what)).toEqual([what]);
    },
  );

  test.each([
    ["was changed today", { changedAt: ago(3600), hasEarlier: true }, "provision app rollback /www"],
    ["is new", { running: 1, changedAt: ago(3600), hasEarlier: false }, "provision logs /www"],
    [
      "is new and has running instances",
      { running: 2, changedAt: ago(3600), hasEarlier: false },
      "provision app restart /www",
    ],
    [
      "is still being deployed",
      { changedAt: ago(90), deployingSince: ago(90), hasEarlier: true },
      "provision app rollback /www --force",
    ],
    [
      "is a Compose service",
      { id: "/shop/web", composeService: "web", changedAt: ago(90), hasEarlier: true },
      "provision app rollback /shop",
    ],
    ["ran for days", { changedAt: ago(200_000), hasEarlier: true }, "provision app restart /www"],
  ])(
    "doctor suggests a rollback, a restart or the logs for an unhealthy app, depending on its history (case: it %s)",
    (_, more, command) => {
      const [finding] = diagnoseCluster({ apps: [app("/www", { unhealthy: 1, ...more })] });
      expect(finding?.fix).toMatch(new RegExp(`^${command}  #`));
    },
  );

  test("an app whose definition Marathon cannot read is reported", () => {
    const marathon = { leader: "m1:8080", version: "1.11", led: { apps: [], unreadable: ["/www"] } };
    expect(findingsOf({ hosts: { m1: { marathon } } })).toEqual(["app-unreadable /www"]);
  });

  test("a flapping app is reported even between two exits", () => {
    const ended = [10, 40, 70].map((seconds) => ({ app: "/www", at: ago(seconds) }));
    expect(findingsOf({ apps: [app("/www")], mesos: { ended } })).toEqual(["app-failing /www"]);
  });

  test("instances that exited together count as one exit", () => {
    const ended = [40, 41, 41, 43].map((seconds) => ({ app: "/www", at: ago(seconds) }));
    expect(findingsOf({ apps: [app("/www")], mesos: { ended } })).toEqual([]);
  });

  test("exits reported by agents as they reconnect are not blamed on the app", () => {
    const ended = [100, 200, 300].map((seconds) => ({ app: "/www", at: ago(seconds) }));
    const agents = [agent("s1", { registeredAt: ago(99) }), agent("s2", { registeredAt: ago(202) })];
    expect(findingsOf({ apps: [app("/www")], mesos: { ended, agents } })).toEqual([]);
  });

  test("doctor reports an unreachable agent as the cause of apps that are waiting for resources", () => {
    expect(
      diagnoseCluster({ hosts: { s1: "off" }, apps: [app("/www", { running: 1, waiting })] }),
    ).toMatchObject([{ kind: "host-unreachable", follows: [{ kind: "app-waiting" }] }]);
  });
});

describe("findings about HAProxy:", () => {
  const well = { isEdited: false, isStale: false, backends: [] };
  const down = { ...well, backends: [{ name: "app:www", isUp: false, since: ago(60) }] };
  test.each<[string, ClusterOverrides, string[]]>([
    [
      "an invalid HAProxy config",
      { hosts: { s1: { details: { haproxy: { ...well, refusal: "unknown keyword" } } } } },
      ["haproxy-invalid s1 haproxy"],
    ],
    [
      "an ingress that reaches no Marathon for the API",
      {
        hosts: {
          s1: {
            details: {
              haproxy: { ...well, backends: [{ name: "marathon:api", isUp: false, since: ago(60) }] },
            },
          },
        },
      },
      ["app-unserved s1 marathon_public_api_host"],
    ],
    [
      "an edited HAProxy config",
      { hosts: { s1: { details: { haproxy: { ...well, isEdited: true } } } } },
      ["haproxy-edited s1 haproxy"],
    ],
    [
      "an HAProxy config that no bridge wrote",
      { hosts: { s1: { details: { haproxy: { ...well, isForeign: true } } } } },
      ["haproxy-edited s1 haproxy"],
    ],
    [
      "an HAProxy config that the bridge cannot write until it reaches Marathon",
      {
        hosts: {
          s1: {
            details: {
              haproxy: { ...well, isForeign: true },
              routing: [{ what: "no answer", lacksMarathon: true }],
            },
          },
        },
      },
      ["not-routed"],
    ],
    [
      "an HAProxy config that the bridge is about to write",
      {
        hosts: {
          s1: {
            details: { haproxy: { ...well, isForeign: true } },
            services: { "haproxy-bridge": { state: "active", startedAt: ago(3) } },
          },
        },
      },
      [],
    ],
    [
      "an HAProxy config that the bridge applied without a reload",
      { hosts: { s1: { details: { haproxy: { ...well, isStale: true } } } } },
      [],
    ],
    [
      "an app that no proxy can reach",
      { apps: [app("/www")], hosts: { m1: { details: { haproxy: down } } } },
      ["app-unserved /www"],
    ],
    [
      "a certificate that expires soon",
      {
        hosts: {
          m2: { details: { certificates: [{ path: "/a.pem", startsAt: 0, endsAt: now + 86_400_000 * 3 }] } },
        },
      },
      ["certificate-ends m2 /a.pem"],
    ],
  ])(
    "doctor reports a fault in HAProxy's configuration, backends or certificates by its root cause (case: %s)",
    (_, cluster, kinds) => {
      expect(findingsOf(cluster)).toEqual(kinds);
    },
  );

  test("a config that HAProxy has not loaded is reported if no bridge manages it", () => {
    const { hosts, ...rest } = reportOf({
      hosts: { s1: { details: { haproxy: { ...well, isStale: true } } } },
    });
    const byHand = hosts.map((host) => ({
      ...host,
      services: host.services.filter(({ service }) => service !== "haproxy-bridge"),
    }));
    expect(diagnose({ ...rest, hosts: byHand }, String).map(({ kind }) => kind)).toEqual(["haproxy-stale"]);
  });

  test.each([hostCertificate, zooKeeperCertificate])(
    "the fix for an expiring %s runs the certificates and zookeeper roles",
    (path) => {
      const certificates = [{ path, startsAt: 0, endsAt: now + 86_400_000 * 3 }];
      const [finding] = diagnoseCluster({ hosts: { m2: { details: { certificates } } } });
      expect(finding).toMatchObject({
        why: "other cluster hosts will refuse connections that use an expired certificate",
        fix: "provision run --tags certificates,zookeeper",
      });
    },
  );
});

describe("a finding as text", () => {
  test("the text gives the problem, why it matters, the fix and the effects", () => {
    const waiting = { since: ago(300), delayedMs: 0, rejections: [], offers: 0 };
    const [finding] = diagnoseCluster({
      hosts: { s1: "off" },
      mesos: { agents: [agent("s2")] },
      apps: [app("/www", { running: 1, waiting })],
    });
    expect(
      diagnosisText(finding ?? expect.fail(), now),
    ).toBe(`s1 is unreachable: there was no answer within 6 s
  why: its tasks are rescheduled on other agents if there is capacity, except those with persistent volumes
  fix: start the host (test the connection with provision exec s1 -- true)
  effect: app /www cannot be placed on an agent: no agent is offering resources
`);
  });

  test("the text contains no control characters from an app's labels", () => {
    const routing = [{ app: "/a", what: 'label HAPROXY_0_VHOST: "\x1b[2J\u009b1A\u202e" is no host' }];
    const [finding] = diagnoseCluster({ hosts: { m1: { details: { routing } } } });
    expect(diagnosisText(finding ?? expect.fail(), now)).toContain('HAPROXY_0_VHOST: "1A" is no host');
  });
});
