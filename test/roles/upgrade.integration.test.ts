/** roles/scheduler-runtime/tasks/upgrade.yml, with a fake systemd and fake daemons. */
import { once } from "node:events";
import { mkdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { prometheusText } from "../../src/scheduler/http/prometheus-text.ts";
import { runPlaybookText, useTemporaryDirectories } from "../support/run-playbook.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

const systemctl = `case $1 in
  list-units) echo mesos-slave.service ;;
  restart) echo $HOST >>$FOLDER/order; echo 0 >$FOLDER/restarts ;;
  show) cat $FOLDER/restarts ;;
esac`;

const gauges = new Map([
  ["mesos-master", "elected"],
  ["marathon", "leader_gauge"],
  ["mesos-slave", "registered"],
]);

/** `gauge` is 1 for a daemon that leads or is registered. Returns the hosts in restart order, and all events as JSON. */
async function upgrade(hosts: readonly string[], gauge: (unit: string, host: string) => number) {
  const server = createServer(({ url = "", headers }, response) => {
    const [, host = "", unit = ""] = url.split("/");
    const numbers = { [gauges.get(unit) ?? ""]: gauge(unit, host) };
    const text = prometheusText(unit.replace("-", "_"), numbers, [[/.+/, "gauge", "1 where it is so"]]);
    response.end(unit === "marathon" && headers.accept !== "text/plain" ? JSON.stringify(numbers) : text);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}/{{ inventory_hostname }}`;
  for (const [name, script] of Object.entries({ systemctl, sleep: "", journalctl: "" }))
    writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  for (const host of hosts)
    for (const version of ["old", "new"]) mkdirSync(join(folder, host, version), { recursive: true });
  const role = join(import.meta.dirname, "../../roles/scheduler-runtime");
  const play = {
    hosts: "all",
    gather_facts: false,
    environment: { PATH: `${folder}:/usr/bin:/bin`, FOLDER: folder, HOST: "{{ inventory_hostname }}" },
    tasks: [{ import_role: { name: role, tasks_from: "upgrade" } }],
  };
  const vars = {
    mesos_ip: "127.0.0.1",
    scheduler_runtime: { version: "new" },
    scheduler_runtime_before: "old",
    scheduler_runtime_dir: `${folder}/{{ inventory_hostname }}`,
    scheduler_runtime_home: "{{ scheduler_runtime_dir }}/current",
    scheduler_runtime_interrupted: { stat: { exists: false } },
    scheduler_runtime_urls: Object.fromEntries([...gauges].map(([unit]) => [unit, `${origin}/${unit}`])),
  };
  const { events } = await runPlaybookText({
    playbook: JSON.stringify([play]),
    inventory: hosts.map((host) => `${host} ansible_connection=local\n`).join(""),
    extraVars: [JSON.stringify(vars)],
  });
  const order = readFileSync(join(folder, "order"), "utf8").trim().split("\n");
  return { order, told: JSON.stringify(events) };
}

const versionOf = (host: string): string => readlinkSync(join(folder, host, "current"));

test("hosts with the Mesos or Marathon leader are upgraded last", async () => {
  const leaders = ["mesos-master a", "marathon b"];
  const { order } = await upgrade(["a", "b", "c"], (unit, host) =>
    Number(leaders.includes(`${unit} ${host}`)),
  );
  expect(order).toEqual(["c", "a", "b"]);
});

test.each([
  ["that had a master is waited for until it has one again", [1, 0, 1]],
  ["that had no master need not find one", [0, 0]],
])(
  "an upgrade waits for an agent to reconnect only if it was connected to a master before (case: an agent %s)",
  async (_, answers) => {
    const left = [...answers];
    await upgrade(["a"], (unit) => (unit === "mesos-slave" ? (left.shift() ?? 0) : 0));
    expect([left, versionOf("a")]).toEqual([[], "new"]);
  },
);

test.each([
  [[2], "rolled back to old;"],
  [[2, 3], "rolled back to old, which also failed;"],
])(
  "an upgraded daemon that crashes right after responding is rolled back (crashes after status requests %j; message: %s)",
  async (fatal, words) => {
    let asked = 0;
    const { told } = await upgrade(["a"], (unit) => {
      if (unit === "mesos-slave" && fatal.includes(++asked)) writeFileSync(join(folder, "restarts"), "1\n");
      return 1;
    });
    expect(versionOf("a")).toBe("old");
    expect(told).toContain(words);
  },
);
