/** A failed task breaks nothing that worked, and leaves nothing that the next run would mistake for complete. */
import { expect, test } from "vitest";
import { createFakeHost } from "../../support/fake-host.ts";
import { acceptsArgs, planModule, scriptPrints } from "./run-module.ts";

test("mount restores the old mount if mounting the new source fails", async () => {
  const host = createFakeHost({
    programs: { mount: '[ "$1" != -t ] || exit 32', umount: "", findmnt: "exit 1" },
  });
  const entry = "old:/ /m nfs rw 0 0";
  const { runs } = await planModule(
    "mount",
    { path: "/m", src: "down:/", fstype: "nfs", state: "mounted" },
    { ...scriptPrints(entry), "path /etc/fstab": { content: entry }, "path /m": { type: "directory" } },
  );
  expect([host.act(runs[0]).code, host.calls(" ").at(-1)]).toEqual([32, "mount /m -T /etc/fstab"]);
});

test.each([
  [12, false, "ann:$6$a$b\n"],
  [12, true, "ann:!$6$a$b\n"],
  [9, false, ""],
])(
  "after useradd exits with %i (password_lock: %s), chpasswd receives %j",
  async (code, password_lock, set) => {
    const programs = { useradd: `exit ${code}`, chpasswd: "real cat >/etc/set" };
    const host = createFakeHost({ programs, files: { "/etc/set": "" } });
    const args = { name: "ann", password: "$6$a$b", update_password: "on_create", password_lock };
    const { runs, commands } = await planModule("user", args);
    expect([host.act(runs[0]).code, host.read("/etc/set")]).toEqual([code, set]);
    expect(commands.join()).not.toContain(args.password);
  },
);

test("a user is not created if the password is invalid", async () => {
  expect((await planModule("user", { name: "ann", password: "$y$a$b:19000" })).plan.fail).toContain("colon");
});

test("a directory copy with force: false fails up front for an unknown owner", async () => {
  const args = { src: "/srv/a/", dest: "/srv/b", remote_src: true, force: false, owner: "no-such-user" };
  const { runs } = await planModule("copy", args, {
    ...scriptPrints("differs"),
    "path /srv/a/": { type: "directory" },
  });
  expect(createFakeHost({ tools: "chown mkdir" }).act(runs[0]).stderr).toContain("no-such-user");
});

test.each(["10.1.0.0", "10.1.0.0/33", ""])(
  "a Docker network is not removed when the new subnet %j is invalid",
  async (subnet) => {
    const { plan } = await planModule(
      "docker_network",
      { name: "n", ipam_config: [{ subnet }] },
      scriptPrints('[{"Name":"n"}]'),
    );
    expect(plan.fail).toContain("is not a subnet");
  },
);

test.each([
  ["nofile:unlimited", false],
  ["nofile:", false],
  ["memlock:-1:-1", true],
])("docker_container accepts only numeric ulimits (ulimit: %s, accepted: %s)", async (limit, may) => {
  expect(await acceptsArgs("docker_container", { name: "c", ulimits: [limit] })).toBe(may);
});

test("git updates submodules only after checking the signature", async () => {
  const args = { repo: "r", dest: "/d", verify_commit: true };
  const { whys } = await planModule("git", args, scriptPrints("refs", `${"a".repeat(40)}\tHEAD`));
  expect(whys.slice(-2)).toEqual(["check the signature", "update submodules"]);
});
