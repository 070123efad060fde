/** The fake hosts share all their paths, so each sees the others' writes unless it uses a stale result. */
import { describe, expect, test } from "vitest";
import {
  onTableHosts,
  playWithoutFacts,
  runTasks,
  statuses,
  type TableRun,
  taskResults,
} from "../../../../support/table-hosts.ts";

const inventory = "a\nb\nc\n";
const nfsClients = ["a", "b", "c"];
const onA = `when: "inventory_hostname == 'a'"`;
/** Reports `ok` if the file has been written, and `changed` if it seems to be missing. */
const verify = (path: string): string => `put: {path: "${path}"}, check_mode: true`;
const lastStatuses = (ran: TableRun): string[] =>
  taskResults(ran)
    .slice(-3)
    .map(({ status }) => status);

describe("a host sees the change of the host before it", () => {
  test.each(["linear", "free"])("with throttle: 1 and the %s strategy", async (strategy) => {
    const tasks = ["put: {path: /id}, throttle: 1"];
    expect(statuses(await runTasks(tasks, { inventory }, `strategy: ${strategy}`))).toBe("changed ok ok");
  });

  test("with one fork", async () => {
    const ran = await runTasks(["put: {path: /id}"], { inventory, nfsClients, request: { forks: 1 } });
    expect(statuses(ran)).toBe("changed ok ok");
  });

  test.each(["serial: 1", "strategy: free"])(
    "with a result from an earlier play, after %s",
    async (keyword) => {
      const plays = [
        playWithoutFacts(["look: {path: /id}"]),
        playWithoutFacts([`put: {path: /id}, ${onA}`], keyword),
        playWithoutFacts([verify("/id")]),
      ];
      const ran = await onTableHosts(plays.join(""), { inventory, nfsClients });
      expect(lastStatuses(ran)).toEqual(["ok", "ok", "ok"]);
    },
  );
});

describe("the next task sees another host's change", () => {
  test.each<[string, string[]]>([
    ["put: {path: /id}, run_once: true", []],
    [`put: {path: /id}, delegate_to: d, ${onA}`, ["d"]],
    [`put: {path: /id}, ${onA}`, ["a"]],
    [`put: {path: /id}, ${onA}`, ["b", "c"]],
    [`put: {path: /id}, ${onA}, changed_when: false`, nfsClients],
  ])("after {%s}, with NFS on %j", async (task, nfsClients) => {
    const ran = await runTasks([task, verify("/id")], { inventory, nfsClients });
    expect(lastStatuses(ran)).toEqual(["ok", "ok", "ok"]);
  });

  test.each<[string, string[]]>([
    ["put", ["c"]],
    ["act", []],
  ])("after all hosts ran %s at once, with NFS on %j", async (module, nfsClients) => {
    const write = `${module}: {path: "/{{ inventory_hostname }}", asks: [/first]}`;
    const ran = await runTasks([write, verify("/c")], { inventory, nfsClients });
    expect(lastStatuses(ran)).toEqual(["ok", "ok", "ok"]);
  });
});

describe("messages per host, including the initial one", () => {
  const writes = [1, 2, 3, 4].map((name) => `put: {path: "/{{ inventory_hostname }}${name}"}`);
  const paths = Object.fromEntries(
    nfsClients.flatMap((host) => [1, 2, 3, 4].map((n) => [`/${host}${n}`, "new"])),
  );
  const ordered = writes.map((task) => `${task}, throttle: 1`);
  const probed = writes.flatMap((task) => [task, "act: , changed_when: false"]);

  test.each([
    ["nothing to change, on shared storage and throttled", ordered, { nfsClients, paths }, 1],
    ["nothing to change, with four commands", probed, { paths }, 5],
    ["four changes without shared storage", writes, {}, 5],
    ["four changes on shared storage", writes, { nfsClients }, 8],
  ])("%s", async (_name, tasks, world, messages) => {
    const { trips } = await runTasks(tasks, { inventory, ...world });
    expect(trips.length / 3).toBe(messages);
  });
});
