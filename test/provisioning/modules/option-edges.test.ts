/** What single options of the modules for packages, firewalls and containers come to. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/json.ts";
import { publishedPorts } from "../../../src/provisioning/modules/parts/docker-ports.ts";
import { volumesOf } from "../../../src/provisioning/modules/parts/docker-volumes.ts";
import { type Answers, planned, says, tried } from "./tried.ts";

test.each<[JsonObject, string[], string[]]>([
  [{ log_prefix: "p" }, [], ["-A C -j LOG --log-prefix p"]],
  [{ log_level: "4" }, [], ["-A C -j LOG --log-level 4"]],
  [{ destination_ports: ["80"] }, [], ["-A C -m multiport --dports 80"]],
  [{ limit: "1/s" }, [], ["-A C -m limit --limit 1/s"]],
  [{ limit_burst: "3" }, [], ["-A C -m limit --limit-burst 3"]],
  [{ chain_management: true }, [], ["-N C"]],
  [{ chain_management: true }, ["policy -"], []],
  [{ chain_management: true, state: "absent" }, ["policy -", "rule"], ["-X C"]],
  [{ chain_management: true, state: "absent", jump: "DROP" }, ["policy -"], []],
])("iptables with %j, where the host says %j, runs %j", async (args, lines, commands) => {
  const { steps } = await tried("iptables", { chain: "C", ...args }, says(...lines));
  expect(steps.map((step) => step.replace("iptables -w 5 -t filter ", ""))).toEqual(commands);
});

describe("apt", () => {
  const fetched = (secondsAgo: number, ...more: string[]) =>
    says("lists 40", `fetched ${Date.UTC(2026, 0, 2) / 1000 - secondsAgo}`, ...more);
  const whys = async (...call: Parameters<typeof planned>) =>
    (await planned(...call)).plan.steps.map((step) => ("why" in step ? step.why : ""));

  test.each([
    [1, 0, 1],
    [0, 0, 0],
    [1, 1, 0],
  ])("fetches lists of %i s that are valid for 1, in round %i, %i times", async (ageSecs, round, times) => {
    const steps = await whys("apt", { cache_valid_time: 1 }, fetched(ageSecs), { round });
    expect(steps).toHaveLength(times);
  });

  test.each([
    ["abcde", "present", "install a, b, c, d, e"],
    ["abcdefg", "present", "install a, b, c, d, e and 2 more"],
    ["a", "absent", "remove a"],
  ])("of the packages %s that are to be %s it says: %s", async (names, state, why) => {
    const installed: Answers = state === "absent" ? { "package a": { version: "1" } } : {};
    expect(await whys("apt", { name: [...names], state }, { ...fetched(0), ...installed })).toEqual([why]);
  });

  test.each([
    ["latest", true],
    ["present", false],
  ])("asks for the newest version with state %s: %s", async (state, wantCandidate) => {
    const { questions } = await planned("apt", { name: "a", state }, fetched(0));
    expect(questions.filter(({ of }) => of === "package")).toMatchObject([{ wantCandidate }]);
  });
});

test.each<[JsonObject, string[]]>([
  [{}, []],
  [{ best: true }, ["--best"]],
  [{ best: false }, ["--nobest"]],
  [{ nobest: true }, ["--nobest"]],
])("dnf with %j is given %j", async (args, flags) => {
  const { steps } = await tried(
    "dnf",
    { name: "a", ...args },
    { "script 0": { stdout: "" } },
    { facts: { packageManager: "dnf" } },
  );
  expect([steps.length, steps.join().match(/--(no)?best/g) ?? []]).toEqual([1, flags]);
});

test.each<[JsonObject, string]>([
  [{ delay: 59 }, "0"],
  [{ delay: 120 }, "2"],
  [{ delay: -60 }, "0"],
])("shutdown with %j waits %s minutes", async (args, minutes) => {
  expect((await tried("shutdown", args)).steps.join()).toMatch(new RegExp(`[ +]${minutes} `));
});

describe("a container", () => {
  const none = { "script 0": { stdout: "[]" }, "script 1": { stdout: '[{"Id": "i"}]' } };

  test.each<[string, Record<string, string> | undefined]>([
    ["65535:80", { "80/tcp": "65535" }],
    ["65536:80", undefined],
    ["81-82:80", { "80/tcp": "81-82" }],
    ["81-82:80-81", { "80/tcp": "81", "81/tcp": "82" }],
    ["81:80-81", undefined],
    ["80-81", { "80/tcp": "", "81/tcp": "" }],
  ])("publishes %s as %j", (text, ports) => {
    const bindings = publishedPorts([text], "0.0.0.0");
    expect(bindings).toEqual(
      ports === undefined
        ? expect.objectContaining({ refused: expect.any(String) })
        : Object.fromEntries(
            Object.entries(ports).map(([port, HostPort]) => [port, [{ HostIp: "0.0.0.0", HostPort }]]),
          ),
    );
  });

  test.each(["/a:/b:ro:more", "/a:/b:odd", ":/b", "/a:b"])("takes no volume %s", (text) => {
    expect(volumesOf([text], String)).toHaveProperty("refused");
  });

  test.each([
    ["*", false],
    ["image", false],
    ["memory", false],
    ["env", true],
  ])("may have more of %s than is asked for: %s", async (name, isSo) => {
    const comparisons = { [name]: "allow_more_present" };
    const { fail = "" } = await tried("docker_container", { name: "c", image: "i", comparisons }, none);
    expect(!fail.includes("comparisons")).toBe(isSo);
  });
});
