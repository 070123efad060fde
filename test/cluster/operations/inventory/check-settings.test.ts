/** Tests the boundary values of role variables. cli/cluster-access/check-cluster.settings.test.ts covers inventories and whole runs. */
import { expect, test } from "vitest";
import type { JsonValue } from "../../../../src/base/data/json.ts";
import { checkSettings } from "../../../../src/cluster/operations/inventory/check-settings.ts";
import { settings } from "../../../../src/cluster/operations/inventory/settings.ts";

test.each([
  ["backup_kept", 1],
  ["base_package_lists_max_age_s", 0],
  ["certificates_days", 1],
  ["haproxy_poll_interval_s", 1],
  ["marathon_health_retries", 0],
  ["marathon_zk_session_timeout_ms", 1],
  ["mesos_master_health_retries", 0],
  ["mesos_open_files", 256],
  ["mesos_quorum", 1],
  ["mesos_slave_health_retries", 0],
  ["zookeeper_heap_mb", 32],
  ["zookeeper_init_limit_ticks", 1],
  ["zookeeper_max_client_connections", 0],
  ["zookeeper_purge_interval_hours", 0],
  ["zookeeper_quorum_retries", 0],
  ["zookeeper_snapshots_kept", 1],
  ["zookeeper_sync_limit_ticks", 1],
  ["zookeeper_tick_time_ms", 1],
])("the minimum of %s is %i", (name, least) => {
  expect([least - 1, least].map((value) => settings[name]?.accepts(value))).toEqual([false, true]);
});

test.each<[string, JsonValue, JsonValue]>([
  ["mesos_slave_port", 65_535, 65_536],
  ["mesos_slave_port", "1", "0"],
  ["mesos_slave_port", "$ANSIBLE_VAULT;1.1;AES256\n6162", "ANSIBLE_VAULT"],
  ["mesos_hostname", "fd00::7", "two words"],
  ["haproxy_marathons", ["http://m1:8080"], []],
  ["mesos_zookeeper_hosts", ["m1"], []],
  ["zookeeper_hosts", ["m1"], []],
  ["haproxy_task_ports", [[31_000, 32_000]], [[31_000]]],
  ["docker_daemon_config", { dns: null }, ["dns"]],
  ["mesos_slave_attributes", { rack: "a" }, { rack: "a", "../zone": "b" }],
  ["marathon_flags", { "?ha": null }, { "?ha": null, zk: null }],
])("%s accepts %j and rejects %j", (name, right, wrong) => {
  expect([right, wrong].map((value) => settings[name]?.accepts(value))).toEqual([true, false]);
});

type Variables = Readonly<Record<string, JsonValue>>;
const defaults = new Map<string, JsonValue>(
  Object.entries({
    marathon_http_port: 8080,
    mesos_slave_port: 5051,
    haproxy_front_port: 80,
    mesos_ip: "",
    mesos_hostname: "",
    marathon_flags: {},
    mesos_quotas: {},
  }),
);

function validationErrors(m1: Variables, s1: Variables): readonly string[] {
  const span = { file: "hosts.ini", line: 1, column: 1, length: 1 };
  const variable = (host: string, name: string) => {
    const value = (host === "m1" ? m1 : s1)[name];
    return value === undefined ? undefined : { value, span };
  };
  return checkSettings({ masters: ["m1"], slaves: ["s1"], defaults, variable }).map(({ message }) => message);
}

test.each([
  [{ limits: { cpus: 1 } }, /spark: .*"limits"/],
  [{ limit: { mem: "1G" } }, /spark\.limit\.mem: /],
])("the error for the quota %j names the invalid key", (spark, key) => {
  expect(validationErrors({ mesos_quotas: { marathon: {}, spark } }, {})).toEqual([
    expect.stringMatching(key),
  ]);
});

const ingressAgent = { mesos_slave_port: 80, haproxy_front: "yes" };

test.each<[string, Variables, Variables, string[]]>([
  ["an agent without ingress may use the ingress port", {}, { mesos_slave_port: 80 }, []],
  [
    "an agent with ingress may not use the ingress port",
    {},
    ingressAgent,
    ['mesos_slave_port for "s1": port 80 is also used by haproxy_front_port'],
  ],
  [
    "an agent with ingress but no bridge may use the ingress port",
    {},
    { ...ingressAgent, haproxy_bridge: "none" },
    [],
  ],
  ["the agent port is ignored on a master", { mesos_slave_port: 80 }, {}, []],
  [
    "only one of several port conflicts is reported",
    { haproxy_front_port: 8080 },
    ingressAgent,
    ['haproxy_front_port for "m1": port 8080 is also used by marathon_http_port'],
  ],
  ["all hosts may listen on 0.0.0.0", { mesos_ip: "0.0.0.0" }, { mesos_ip: "0.0.0.0" }, []],
  [
    "two hosts may not have the same mesos_ip",
    { mesos_ip: "10.0.0.1" },
    { mesos_ip: "10.0.0.1" },
    ['mesos_ip for "s1": "m1" has the same value'],
  ],
  [
    "two hosts may not both use a loopback mesos_hostname",
    { mesos_hostname: "127.0.0.1" },
    { mesos_hostname: "127.0.0.1" },
    ['mesos_hostname for "s1": "m1" has the same value'],
  ],
  [
    "two ZooKeeper servers may not have the same address",
    { zookeeper_address: "a" },
    { zookeeper_address: "a" },
    ['zookeeper_address for "s1": "m1" has the same value'],
  ],
  ["a variable of a role that does not run is ignored", { backup_kept: "7d" }, {}, []],
  [
    "a string that may contain a password is not shown",
    { marathon_flags: "a:b" },
    {},
    ['marathon_flags for "m1": the value is a string in the wrong format'],
  ],
  [
    "a list that may contain a password is not shown",
    { marathon_flags: ["a:b"] },
    {},
    ['marathon_flags for "m1": the value is a list with invalid items'],
  ],
])("settings that conflict on one host or between hosts are rejected (case: %s)", (_, m1, s1, said) => {
  expect(validationErrors(m1, s1)).toEqual(said.map((words) => `Cannot use ${words}`));
});

const systemDirectories = [
  "/",
  "/etc",
  "/home",
  "/opt/",
  "/root",
  "/run",
  "//srv",
  "/tmp",
  "/usr",
  "/var",
  "/var/lib",
  "/var/tmp",
];

/** Each row has variables of one type, values they accept, and values they reject. */
const kinds: readonly (readonly [string, readonly JsonValue[], readonly JsonValue[]])[] = [
  [
    "backup_kept base_package_lists_max_age_s certificates_days haproxy_poll_interval_s marathon_health_retries marathon_zk_session_timeout_ms mesos_master_health_retries mesos_quorum mesos_slave_health_retries zookeeper_heap_mb zookeeper_init_limit_ticks zookeeper_max_client_connections zookeeper_purge_interval_hours zookeeper_quorum_retries zookeeper_snapshots_kept zookeeper_sync_limit_ticks zookeeper_tick_time_ms",
    [70_000, "64", "{{ n }}"],
    ["", "+64", "64 ", 64.5, [64], null, "a $ANSIBLE_VAULT;"],
  ],
  ["mesos_open_files", ["infinity", 70_000], ["many"]],
  [
    "certificates_renew_authority cluster_tls haproxy_acme_check haproxy_front",
    [true, "Yes", "on", 1, false, "NO", "off", 0],
    ["untrue", "none", 2],
  ],
  [
    "marathon_health_delay_s mesos_master_health_delay_s mesos_slave_health_delay_s zookeeper_quorum_delay_s",
    [0, 10, "0.25"],
    [-1, "5s", ".5", "5.", ""],
  ],
  [
    "mesos_master_zk_session_timeout mesos_slave_executor_registration_timeout",
    ["10secs", "5mins"],
    [10, "soon"],
  ],
  [
    "haproxy_front_port haproxy_marathon_port haproxy_stats_port marathon_http_port mesos_master_port mesos_slave_port mesos_zookeeper_port zookeeper_client_port zookeeper_election_port zookeeper_peer_port",
    [1, "65535"],
    [0, 65_536, "080", "80.5", ""],
  ],
  ["haproxy_reserved_ports", [[], [22, "80"]], [22, [22, 0]]],
  ["docker_package marathon_package mesos_package zookeeper_address", ["a", "a b=1"], ["", "a\nb", ["a"]]],
  ["haproxy_acme_root haproxy_template mesos_cluster mesos_repository_key_url", ["", "a b"], ["a\nb", null]],
  [
    "certificates_names firewall_master_ports firewall_slave_ports haproxy_groups",
    [[], ["a b", 1]],
    ["a", [""]],
  ],
  ["cluster_allow haproxy_certificate_files", ["a", [], ["a", "b"]], ["", [""]]],
  ["cluster_access", ["closed", "open"], ["Open", ""]],
  ["haproxy_bridge", ["daemon", "cron", "none"], ["no"]],
  ["scheduler_source", ["builtin", "package"], ["apt"]],
  ["haproxy_publish", ["*", "10.0.0.1", "::1"], ["m1"]],
  ["mesos_ip", ["10.0.0.1", "::1"], ["m1", "*", ""]],
  ["mesos_hostname", ["a-1.b_c"], ["", "a/b"]],
  ["haproxy_acme_domain", ["", "a.example.com"], ["*.example.com"]],
  ["mesos_zookeeper_hosts", [["m1", "::1"]], [["a b"]]],
  [
    "haproxy_acme",
    ["", "letsencrypt", "letsencrypt-staging", "http://ca", "https://ca/dir"],
    ["ca", "xhttp://ca", "http://", "http://c a"],
  ],
  ["haproxy_marathons", [["https://m1"]], [["m1:8080"]]],
  ["haproxy_acme_email", ["", "ann@example.com"], ["ann", "@b", "a@", "a b@c", "a@b@c"]],
  ["haproxy_certificates", ["", "/etc/ssl"], ["/", "etc/ssl", "/a\nb"]],
  [
    "marathon_zk mesos_zk",
    ["zk://a/b", "zk://m1:2181,m2:2181/mesos"],
    ["zk://m1", "zk://m1/", "zk:///a/b", " zk://a/b", "zk://a/b c"],
  ],
  ["marathon_zookeeper_path mesos_zookeeper_path", ["/a", "/one/two"], ["", "/", "a/b", "/a/", "/a b"]],
  ["mesos_zookeeper_servers", ["m1:2181,m2:2181"], ["", "m1, m2"]],
  ["backup_schedule", ["", "daily", "november"], [false, "No", "off", "none", "never", "a\nb"]],
  [
    "mesos_log_dir mesos_master_work_dir mesos_slave_work_dir",
    ["/data", "/home/a", "/var/lib/a"],
    [...systemDirectories, "", "a/b", "/a\nb"],
  ],
  [
    "backup_dir scheduler_runtime_dir scheduler_runtime_home zookeeper_data_dir",
    ["/srv/home/a", "/homes/a"],
    [...systemDirectories, "/home/a", "/root/a", "/tmp/a", "/var/tmp/a"],
  ],
  [
    "marathon_flags mesos_master_flags mesos_slave_flags",
    [{}, { a: [1], "b_c.d-e": "", port: 1, http_port: 1, "{{ name }}": 1 }],
    [{ "--a": 1 }, { "a b": 1 }, []],
  ],
  ["marathon_extra_flags", [{ port: 1 }], [{ http_port: 1 }, { "--a": 1 }]],
  ["mesos_master_extra_flags mesos_slave_extra_flags", [{ http_port: 1 }], [{ port: 1 }, "a"]],
  ["mesos_allowed_hosts", [[], ["a.example.com"]], [[""], ["a b"], ['a"b']]],
  ["mesos_repository", ["", "deb a\ndeb b"], [1, ["deb a"]]],
  ["mesos_slave_attributes", [{ a: 1, "b.c": "d" }], [{ "a/b": 1 }, { ".a": 1 }, { a: "" }]],
  [
    "mesos_slave_containerizers",
    ["docker", "mesos", "docker,mesos", "mesos, docker"],
    ["xdocker", "docker,", "docker mesos"],
  ],
  ["mesos_slave_resources", ["", "cpus:4"], ["cpus=4"]],
  [
    "firewall_task_ports",
    [
      [
        [80, 80],
        ["31000", "32000"],
      ],
    ],
    [[], [31_000, 32_000], [[2, 1]], [[1, 2, 3]], ["31000-32000"]],
  ],
  ["scheduler_runtime", [{ version: "1" }], [{ version: null }, "1"]],
  ["zookeeper_extra_config", [{ "a.b": "", cd: 1 }], [{ "a=b": 1 }, { "a b": 1 }, { "": 1 }, { a: "b\nc" }]],
  ["zookeeper_four_letter_words", [["ruok", "*"]], [["ruo"], ["ruoka"], ["RUOK"]]],
];

test.each(kinds)("valid values are accepted and invalid ones rejected for %s", (names, right, wrong) => {
  for (const name of names.split(" "))
    expect([name, [...right, ...wrong].filter((value) => settings[name]?.accepts(value))]).toEqual([
      name,
      right,
    ]);
});

test("cluster-wide settings such as cluster_tls are declared as having to match across hosts, and per-host ones as unique", () => {
  const bound = Object.entries(settings).flatMap(([name, { sharedBy, isOwn }]) =>
    sharedBy || isOwn ? [[name, sharedBy ?? "own"]] : [],
  );
  expect(Object.fromEntries(bound)).toEqual({
    backup_repository: "all",
    backup_store_enabled: "all",
    backup_store_hosts: "all",
    backup_store_port: "all",
    cluster_access: "all",
    cluster_database_extensions: "all",
    cluster_database_max_wal_mb: "all",
    cluster_database_packages: "all",
    cluster_database_parameters: "all",
    cluster_database_recovery_days: "all",
    cluster_database_replication: "all",
    cluster_database_repository: "all",
    cluster_database_reset_etcd: "all",
    cluster_isolate_projects: "all",
    cluster_network: "all",
    cluster_network_mtu: "all",
    cluster_network_pool: "all",
    cluster_network_port: "all",
    cluster_tls: "all",
    marathon_http_port: "all",
    mesos_master_port: "all",
    mesos_zookeeper_path: "all",
    monitoring_alertmanager_port: "all",
    monitoring_email_to: "masters",
    monitoring_enabled: "all",
    monitoring_gossip_port: "all",
    monitoring_heartbeat_url: "masters",
    monitoring_node_exporter_port: "all",
    monitoring_prometheus_port: "all",
    monitoring_slack_url: "masters",
    monitoring_smtp_url: "masters",
    monitoring_webhook_url: "masters",
    registry_api_uploads: "all",
    registry_hosts: "all",
    registry_kept_images: "all",
    registry_port: "all",
    zookeeper_client_port: "all",
    marathon_rebalance: "masters",
    marathon_source: "masters",
    marathon_zk: "masters",
    mesos_quotas: "masters",
    mesos_weights: "masters",
    scheduler_node: "all",
    spark_role: "all",
    spark_source: "all",
    marathon_zookeeper_path: "masters",
    zookeeper_election_port: "masters",
    zookeeper_peer_port: "masters",
    mesos_hostname: "own",
    mesos_ip: "own",
    zookeeper_address: "own",
  });
});

/** Validates three masters with the default ports. Each gets its value from a file named after it. */
function errorsOf(name: string, ...values: readonly JsonValue[]) {
  const ports = {
    zookeeper_client_port: 2181,
    zookeeper_peer_port: 2888,
    zookeeper_election_port: 3888,
    mesos_master_port: 5050,
    haproxy_acme: "",
    monitoring_smtp_url: "",
    monitoring_webhook_url: "",
    backup_ssh_key: "",
  };
  const masters = ["m1", "m2", "m3"];
  const variable = (file: string, asked: string) => {
    const value = asked === name ? values[masters.indexOf(file)] : undefined;
    return value === undefined ? undefined : { value, span: { file, line: 1, column: 1, length: 1 } };
  };
  return checkSettings({
    masters,
    slaves: [],
    defaults: new Map([...defaults, ...Object.entries(ports)]),
    variable,
  }).map(({ code, message, span, why, fix }) => [code, span?.file, message, why, fix]);
}

test.each<[string, JsonValue[], (string | undefined)[]]>([
  [
    "haproxy_acme",
    ["", "x", "y"],
    [
      "m2",
      'Cannot use haproxy_acme for "m2": the value is the string "x"',
      'expected letsencrypt or letsencrypt-staging, or a URL that starts with http:// or https://, or ""',
      undefined,
    ],
  ],
  [
    "marathon_http_port",
    [81, 82, 83],
    [
      "m1",
      'Cannot use marathon_http_port for "m1": "m2" has a different value',
      "the hosts need the same value to connect to each other",
      "set it once, under [all:vars] or in group_vars/all.yml",
    ],
  ],
  [
    "mesos_ip",
    ["::2", "10.127.0.1", "10.127.0.1"],
    [
      "m3",
      'Cannot use mesos_ip for "m3": "m2" has the same value',
      "other hosts use this value to reach the host, so it must be unique",
      "set it per host in the inventory",
    ],
  ],
  [
    "haproxy_front_port",
    [80, 3888],
    [
      "m2",
      'Cannot use haproxy_front_port for "m2": port 3888 is also used by zookeeper_election_port',
      "two services on one host cannot listen on the same port",
      "change one of the two ports",
    ],
  ],
])("%s = %j is rejected with a location, a reason and a fix", (name, values, error) => {
  expect(errorsOf(name, ...values)).toEqual([["bad-setting", ...error]]);
});

test.each<[JsonValue, string]>([
  [null, "empty"],
  [{}, "a mapping with keys: (none)"],
  [{ a: "pw", b: 1 }, "a mapping with keys: a, b"],
  [0, "0"],
  [["a"], '["a"]'],
  ["a=pw", "a string in the wrong format"],
  ["pw@a", "a string in the wrong format"],
])("the invalid port %j is described as %s", (value, words) => {
  expect(validationErrors({}, { mesos_slave_port: value })).toEqual([
    `Cannot use mesos_slave_port for "s1": the value is ${words}`,
  ]);
});

test("marathon_http_port must match on the agents too, but zookeeper_peer_port need not", () => {
  expect(validationErrors({ marathon_http_port: 81 }, {})).toEqual([
    'Cannot use marathon_http_port for "m1": "s1" does not set this variable',
  ]);
  const variable = (host: string) => (host === "m1" ? { value: 2889 } : undefined);
  expect(
    checkSettings({
      masters: ["m1"],
      slaves: ["s1"],
      defaults: new Map([["zookeeper_peer_port", 2888]]),
      variable: (host, name) => (name === "zookeeper_peer_port" ? variable(host) : undefined),
    }),
  ).toEqual([]);
});

test.each<[string, JsonValue[], number]>([
  ["cluster_tls", [true, "YES", 1], 0],
  ["cluster_tls", ["on", "True", "{{ tls }}"], 0],
  ["cluster_tls", [false, "No", 0], 0],
  ["cluster_tls", ["off", "False", "no"], 0],
  ["marathon_http_port", [8080], 0],
  ["marathon_http_port", ["{{ a }}", "{{ b }}"], 0],
  ["mesos_ip", ["127.0.1.1", "127.0.1.1"], 0],
  ["mesos_ip", ["::", "::"], 0],
  ["mesos_ip", ["::1", "::1"], 0],
  ["mesos_ip", ["fd00::1", "fd00::1"], 1],
  ["mesos_ip", ["::12", "::12"], 1],
  ["haproxy_front_port", [2181], 1],
  ["haproxy_front_port", [2888], 1],
  ["haproxy_front_port", [5050], 1],
])(
  "a setting is validated across all masters (setting: %s; each master's value: %j; errors: %i)",
  (name, values, errors) => {
    expect(errorsOf(name, ...values)).toHaveLength(errors);
  },
);

test.each([
  ["monitoring_smtp_url", "smtp://ann:hunter2@mail host"],
  ["monitoring_webhook_url", "example.com/hunter2"],
  ["backup_ssh_key", "hunter2"],
])("the error for an invalid %s shows neither the value nor its source line", (name, value) => {
  const [[code, file, ...text]] = errorsOf(name, value, value, value);
  expect([code, file]).toEqual(["bad-setting", undefined]);
  expect(text.join()).not.toContain("hunter2");
});
