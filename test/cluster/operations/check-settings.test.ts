/** What the roles' variables take, at their bounds. Through inventories and whole runs: cli/settings.test.ts. */
import { expect, test } from "vitest";
import type { JsonValue } from "../../../src/base/json.ts";
import { checkSettings } from "../../../src/cluster/operations/check-settings.ts";
import { settings } from "../../../src/cluster/operations/settings.ts";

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
])("%s begins at %i", (name, least) => {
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
])("%s takes %j, and not %j", (name, right, wrong) => {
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
  }),
);

function refusals(m1: Variables, s1: Variables): readonly string[] {
  const span = { file: "hosts.ini", line: 1, column: 1, length: 1 };
  const variable = (host: string, name: string) => {
    const value = (host === "m1" ? m1 : s1)[name];
    return value === undefined ? undefined : { value, span };
  };
  return checkSettings({ masters: ["m1"], slaves: ["s1"], defaults, variable }).map(({ message }) => message);
}

const onFront = { mesos_slave_port: 80, haproxy_front: "yes" };

test.each<[string, Variables, Variables, string[]]>([
  ["a slave without a front may take its port", {}, { mesos_slave_port: 80 }, []],
  ["one with a front may not", {}, onFront, ['mesos_slave_port for "s1": haproxy_front_port is 80 as well']],
  ["unless no bridge sets that up", {}, { ...onFront, haproxy_bridge: "none" }, []],
  ["a master is no slave", { mesos_slave_port: 80 }, {}, []],
  [
    "of ports that are taken twice one is told",
    { haproxy_front_port: 8080 },
    onFront,
    ['haproxy_front_port for "m1": marathon_http_port is 8080 as well'],
  ],
  ["all may listen everywhere", { mesos_ip: "0.0.0.0" }, { mesos_ip: "0.0.0.0" }, []],
  [
    "but not at one address",
    { mesos_ip: "10.0.0.1" },
    { mesos_ip: "10.0.0.1" },
    ['mesos_ip for "s1": "m1" has the same'],
  ],
  [
    "nor be called by loopback",
    { mesos_hostname: "127.0.0.1" },
    { mesos_hostname: "127.0.0.1" },
    ['mesos_hostname for "s1": "m1" has the same'],
  ],
  [
    "two servers have two addresses",
    { zookeeper_address: "a" },
    { zookeeper_address: "a" },
    ['zookeeper_address for "s1": "m1" has the same'],
  ],
  ["a variable of a role that does not run is another's", { backup_kept: "7d" }, {}, []],
  [
    "a text that may hold a password is not shown",
    { marathon_flags: "a:b" },
    {},
    ['marathon_flags for "m1": it is a text of another form'],
  ],
  [
    "nor such a list",
    { marathon_flags: ["a:b"] },
    {},
    ['marathon_flags for "m1": it is a list with other items'],
  ],
])("%s", (_, m1, s1, said) => {
  expect(refusals(m1, s1)).toEqual(said.map((words) => `Cannot use ${words}`));
});
