/** Account names that tools misread: numeric names, names with spaces, and aliases. */
import { expect, test } from "vitest";
import { createFakeHost } from "../../../support/fake-host.ts";
import { planModule } from "../run-module.ts";

test("a user whose name equals another user's UID does not get that user's home", async () => {
  const host = createFakeHost({
    tools: "grep cut dirname",
    files: { "/etc/group": "7:x:9:\n", "/etc/passwd": "7:x:9:9::home/7:\n", "/home/7/": "" },
    programs: { getent: '[ "$1" = passwd ] && echo ann:x:7:7::home/ann:' },
  });
  const key = await planModule("authorized_key", { user: "7", key: "ssh-rsa AAAA" });
  expect(host.ask(key.scripts[0]).stdout).toBe("path home/7/.ssh/authorized_keys\n");
  const user = await planModule("user", { name: "7" });
  expect(host.ask(user.scripts[0]).stdout).toContain("own-group\nhome\n");
  const group = await planModule("group", { name: "7" });
  expect(host.act(group.runs.at(-1)).stdout).toBe("7:x:9:\n");
});

test.each([
  ["all staff", false],
  ["All Staff", false],
  ["all", true],
])(
  'copy and unarchive match the group "all staff" by its whole name, not its first word (requested: "%s", differs: %s)',
  async (group, differs) => {
    const host = createFakeHost({
      tools: "cut find grep head id ls od readlink sed sort tar tr xargs",
      files: { "/srv/from/a/": "", "/srv/to/a/": "" },
      programs: {
        stat: `c=$(echo "$2" | sed 's/%G/all staff/; s/%g/7/'); o=$1; shift 2; real stat "$o" "$c" "$@"`,
        getent: '[ "$2" = "All Staff" ] && echo "all staff:x:7:"',
      },
    });
    host.run(["tar", "-cf", "/srv/a.tar", "-C", "/srv/from", "a"]);
    for (const [name, src] of Object.entries({ copy: "/srv/from/", unarchive: "/srv/a.tar" })) {
      const { scripts } = await planModule(name, { src, dest: "/srv/to", remote_src: true, group });
      expect(host.ask(scripts[0]).stdout.includes("differs"), name).toBe(differs);
    }
  },
);
