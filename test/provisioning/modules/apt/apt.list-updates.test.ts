/** Cases in which the first query does not give enough information to skip work. */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { planModule, scriptPrints } from "../run-module.ts";

const fetches = "update the package lists";

test.each<JsonObject>([{ upgrade: "dist" }, { name: "a", state: "latest" }, { name: "a=2.*" }])(
  "apt with %j updates the lists on a minimal image, as Ansible does to install python3-apt",
  async (args) => {
    const refusal = args["name"] === "a=2.*" ? "E: Unable to locate package a\n" : "";
    const whys = async (...lines: string[]) =>
      (
        await planModule("apt", args, {
          ...scriptPrints(...lines),
          "script 1": { stdout: refusal },
          "package a": {},
        })
      ).whys;
    expect(await whys("lists 0", "no-python-apt")).toEqual([fetches]);
    expect(await whys("lists 0")).toEqual([]);
  },
);

test("an image's stale lists are updated only for a missing package, and a failed update is tolerated", async () => {
  const old = scriptPrints("lists 3", "fetched 1", "now 900000", "no-python-apt");
  const { plan, result } = await planModule("apt", { name: "a" }, old);
  expect(result()).toMatchObject({ cache_updated: false });
  expect(plan.steps).toMatchObject([{ why: fetches, okCodes: [0, 100] }, { why: "install a" }]);
  expect((await planModule("apt", { name: "a" }, { ...old, "package a": {} })).whys).toEqual([]);
});

test("on a minimal image, an unreachable source fails the list update only if the task sets update_cache", async () => {
  const passesOver = async (more: JsonObject) => {
    const { runs } = await planModule(
      "apt",
      { upgrade: "dist", ...more },
      scriptPrints("lists 0", "no-python-apt"),
    );
    return runs[0]?.argv.includes("lists");
  };
  expect(await passesOver({})).toBe(true);
  expect(await passesOver({ update_cache: true })).toBe(false);
});

test("check mode reports that a held package blocks the task", async () => {
  const held = { ...scriptPrints("lists 3"), "package a": { isHeld: true } };
  const failure = async (more: JsonObject) =>
    (await planModule("apt", { name: "a", state: "absent", ...more }, held, { check: true })).plan.fail;
  expect(await failure({})).toContain("on hold");
  expect(await failure({ allow_change_held_packages: true })).toBeUndefined();
});

test.each([
  [true, { enabled: "static", isUnread: true }],
  [false, { enabled: "static", isUnread: true }],
  [true, { enabled: "enabled", properties: { UnitFileState: "generated" } }],
] as const)(
  "systemd reads a unit's state again after daemon-reload, as it may have gained [Install] (daemon_reload: %s, unit: %j)",
  async (reload, unit) => {
    const { plan } = await planModule(
      "systemd",
      { name: "a", enabled: true, daemon_reload: reload },
      { "unit a": unit },
    );
    expect(plan.again).toBe(true);
  },
);

test("git does not reset a remote URL that is the absolute form of the task's relative repo path", async () => {
  const id = "a".repeat(40);
  const said = scriptPrints("exists", `head ${id}`, "url /root/../srv/r", "refs", `${id}\tHEAD`);
  expect((await planModule("git", { repo: "../srv/r", dest: "/d" }, said)).whys).not.toContain(
    "set the remote URL",
  );
});
