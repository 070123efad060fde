/**
 * Behavior of Ansible's modules that playbooks can observe, but that side-by-side cases cannot cover because it needs
 * root or a daemon.
 */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { failureFields, stepFailure } from "../../../src/provisioning/engine/task/outcomes/step-failure.ts";
import { planModule, scriptPrints, summarizeModule } from "./run-module.ts";

test.each([
  ["!$6$a", "$6$a", true],
  ["$6$a", "!$6$a", false],
  ["!$6$b", "$6$a", true],
  ["!", "", true],
])(
  'user skips a password equal to the current hash, ignoring that hash\'s "!" lock (password: %j, current: %j, set: %s)',
  async (password, passwordHash, isSet) => {
    const { whys } = await planModule("user", { name: "a", password }, { "user a": { passwordHash } });
    expect(whys.includes("set the password of a")).toBe(isSet);
  },
);

test("cron backs up a crontab that does not exist yet", async () => {
  const { whys } = await planModule("cron", { name: "n", job: "j", backup: true });
  expect(whys).toEqual(["back up the crontab", "install the crontab of root"]);
});

test("service_facts reports a template unit's state as unknown", async () => {
  const { result } = await summarizeModule(
    "service_facts",
    {},
    scriptPrints("file a@.service static", "file b.service static"),
  );
  expect(result?.["ansible_facts"]).toMatchObject({
    services: { "a@.service": { state: "unknown" }, "b.service": { state: "inactive" } },
  });
});

test("file sets the times of a symlink's target through the target's own path", async () => {
  const args = { src: "../s", path: "/d/l", state: "link", modification_time: "now" };
  const { commands } = await planModule("file", args, { "path /d/../s": {} });
  expect(commands.at(-1)).toBe("touch -m -- /d/../s");
});

test("synchronize resolves a relative link_dest against the playbook directory", async () => {
  const args = { src: "/a", dest: "/b", link_dest: "old" };
  const { result } = await planModule(
    "synchronize",
    args,
    {},
    { context: { beside: (path) => `/play/${path}` } },
  );
  expect(result()?.["cmd"]).toContain(" --link-dest=/play/old ");
});

const inspected = (one: JsonObject) => ({ stdout: JSON.stringify([one]) });
const running = {
  "script 0": inspected({ Id: "c1", Image: "i1", State: { Running: true } }),
  "script 1": inspected({ Id: "i1" }),
};

test.each<[JsonObject, JsonObject[]]>([
  [{ memory: "1G" }, []],
  [{ restart: true }, [{ restarted: "c1" }]],
  [{ paused: true }, [{ set_paused: true }]],
  [{ env: { A: "1" } }, [{ stopped: "c1" }, { removed: "c1" }, { created: "Created container" }]],
])("docker_container with %j reports its actions in check mode", async (args, actions) => {
  const given = { name: "c", image: "a", ...args };
  const { plan, result } = await planModule("docker_container", given, running, { check: true });
  expect([plan.steps.length > 0, result()?.["actions"]]).toEqual([true, actions]);
});

test("docker_container with detach: false registers a failed container's output as msg", async () => {
  const args = { name: "c", image: "a", detach: false };
  const { runs } = await planModule("docker_container", args, { "script 1": inspected({ Id: "i1" }) });
  const result = { ok: false, code: 3, stdout: Buffer.from("a\n"), stderr: Buffer.from("b\n"), elapsedMs: 1 };
  const words = runs.map((step) => failureFields(stepFailure({ step, result }), {}, { step, result }));
  expect(words.at(-1)).toEqual({ msg: "a\nb\n" });
});

test.each<[string, JsonObject, number, string, true | undefined]>([
  ["mysql_db", {}, 7, "", true],
  ["mysql_db", {}, 8, "", undefined],
  ["mysql_user", {}, 7, "", true],
  ["postgresql_db", {}, 7, "", true],
  ["postgresql_db", {}, 1, "install a postgresql-client-<version> package", true],
  ["postgresql_db", {}, 2, "", undefined],
  ["postgresql_user", {}, 7, "", true],
  ["docker_container", { image: "a" }, 127, "", true],
  ["docker_image", { source: "pull" }, 127, "", true],
  ["docker_network", {}, 127, "", true],
  ["docker_volume", {}, 127, "", true],
  ["docker_volume", {}, 1, "permission denied", undefined],
])(
  "a task falls back to Ansible's module if the host lacks the client program (%s with %j, exit code: %d, stderr: '%s', falls back: %s)",
  async (name, args, code, stderr, is) => {
    const { plan } = await planModule(name, { name: "a", ...args }, { "script 0": { code, stderr } });
    expect([plan.fail !== undefined, plan.isForAnsible]).toEqual([true, is]);
  },
);
