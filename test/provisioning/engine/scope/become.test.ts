import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { becomeOf } from "../../../../src/provisioning/engine/scope/become.ts";
import { TaskVariables } from "../../../../src/provisioning/engine/scope/task-variables.ts";
import type { HostAtStatement } from "../../../../src/provisioning/engine/state/play-position.ts";
import { contextOf, span } from "../../vars/contexts.ts";

type Values = Readonly<Record<string, unknown>>;

/** Resolves `become` from the host's variables, the task's keywords, and the options and ansible.cfg. */
function become(host: Values, keywords: Values, connection: Values = {}) {
  const secrets = new Set<string>();
  const task = Object.fromEntries(
    Object.entries(keywords).map(([name, value]) => [name, { kind: "scalar", value, span }]),
  );
  const play = { run: { inventory: {}, request: { connection: { become: false, ...connection }, secrets } } };
  const place = { play, host: {}, task, around: { chain: [] } } as unknown as HostAtStatement;
  const variables = new TaskVariables(contextOf({ data: host as JsonObject }));
  return { become: becomeOf(place, variables), secrets: [...secrets] };
}

test.each<[string, Values, Values, Values, object | null]>([
  ["nobody", {}, {}, {}, null],
  ["no other user if only become_user is set", {}, { becomeUser: "ann" }, {}, null],
  ["root through sudo", {}, { become: true }, {}, { user: "root", method: "sudo" }],
  ["root if the run options enable become", {}, {}, { become: true }, { user: "root" }],
  [
    "no other user if it overrides the run options with become: no",
    {},
    { become: "no" },
    { become: true },
    null,
  ],
  [
    "the task's user",
    {},
    { become: true, becomeUser: "ann", becomeMethod: "su" },
    { becomeUser: "eve" },
    { user: "ann", method: "su" },
  ],
  [
    "the user from the run options",
    {},
    { become: true },
    { becomeUser: "eve", becomeMethod: "su" },
    { user: "eve", method: "su" },
  ],
  [
    "the user from the host variables",
    { ansible_become: "yes", ansible_become_user: "bob" },
    { become: false, becomeUser: "ann" },
    {},
    { user: "bob" },
  ],
  [
    "root in the directory from the host variables",
    { ansible_sudo_chdir: "/" },
    { become: true },
    {},
    { chdir: "/" },
  ],
  ["no other user if a host variable disables become", { ansible_become: false }, { become: true }, {}, null],
  [
    "root with flags",
    { ansible_become_flags: " -H  -n " },
    { become: true },
    { becomeFlags: ["-E"] },
    { flags: ["-H", "-n"] },
  ],
  [
    "root with a flag in quotes",
    { ansible_become_flags: "-D '/srv/my app'" },
    { become: true },
    {},
    { flags: ["-D", "/srv/my app"] },
  ],
  [
    "root with the flags from the run options",
    {},
    { become: true },
    { becomeFlags: ["-E"] },
    { flags: ["-E"] },
  ],
  [
    "root without flags if the host's flags are empty",
    { ansible_become_flags: " " },
    { become: true },
    { becomeFlags: ["-E"] },
    { flags: [] },
  ],
  [
    "root through a custom executable",
    { ansible_become_exe: "/opt/sudo" },
    { become: true },
    {},
    { exe: "/opt/sudo" },
  ],
])("the become settings make a task become %s", (_what, host, keywords, options, wanted) => {
  const found = become(host, keywords, options).become;
  if (wanted === null) expect(found).toBeNull();
  else expect(found).toMatchObject(wanted);
});

test("the host's password overrides the one in the options, and is masked", () => {
  const options = { becomePassword: "p1" };
  expect(become({ ansible_sudo_pass: 7 }, { become: true }, options)).toMatchObject({
    become: { password: "7" },
    secrets: ["7"],
  });
  expect(become({}, { become: true }, options)).toMatchObject({
    become: { password: "p1" },
    secrets: ["p1"],
  });
  expect(become({}, { become: true }).secrets).toEqual([]);
});

test("method-specific variables override the general ones, and those of other methods are ignored", () => {
  const host = {
    ansible_become_user: "ann",
    ansible_become_password: "all",
    ansible_su_user: "bob",
    ansible_su_pass: "su",
  };
  expect(become(host, { become: true, becomeMethod: "su" }).become).toMatchObject({
    user: "bob",
    password: "su",
  });
  expect(become(host, { become: true }).become).toMatchObject({ user: "ann", password: "all" });
});

test.each([
  ["sudosu", "sudo"],
  ["machinectl", "machinectl"],
  ["dzdo", "dzdo"],
])("the become method %s reads ansible_%s_user and the matching password variable", (method, name) => {
  const host = { [`ansible_${name}_user`]: "bob", [`ansible_${name}_pass`]: "own" };
  expect(become(host, { become: true, becomeMethod: `community.general.${method}` })).toMatchObject({
    become: { method, user: "bob", password: "own" },
    secrets: ["own"],
  });
});

test("an unknown become method is rejected", () => {
  expect(() => become({}, { become: true, becomeMethod: "magic" })).toThrow(
    'unsupported become_method "magic"',
  );
});

test("become flags, executable and method come from the host's variables, then the task's keywords, then the run options", () => {
  const options = {
    become: true,
    becomeMethod: "su",
    becomeFlags: ["-o"],
    becomeExe: "option",
    becomeUser: "u",
  };
  const keywords = { becomeMethod: "sudo", becomeFlags: "-k", becomeExe: "keyword" };
  const host = { ansible_become_method: "su", ansible_su_flags: "-h", ansible_su_exe: "host" };
  const unset = { ansible_become_exe: "", ansible_become_password: null };
  expect([
    become(host, keywords, options),
    become({}, keywords, options),
    become(unset, {}, options),
  ]).toEqual([
    { become: { user: "u", method: "su", flags: ["-h"], exe: "host" }, secrets: [] },
    { become: { user: "u", method: "sudo", flags: ["-k"], exe: "keyword" }, secrets: [] },
    { become: { user: "u", method: "su", flags: ["-o"], exe: "option" }, secrets: [] },
  ]);
});

test("the method's own password overrides ansible_become_pass, which overrides ansible_become_password", () => {
  const host = { ansible_become_pass: "short", ansible_become_password: "long" };
  const passwords = [host, { ...host, ansible_sudo_pass: "own" }].map(
    (each) => become(each, { become: true }).secrets,
  );
  expect(passwords).toEqual([["short"], ["own"]]);
});

test("the number 0 is a valid become user and a valid become password", () => {
  const host = { ansible_become_user: 0, ansible_become_pass: 0, ansible_become_password: "other" };
  expect(become(host, { become: true, becomeUser: "ann" }).become).toMatchObject({
    user: "0",
    password: "0",
  });
});

test.each([
  [{}, "become root"],
  [{ becomeUser: "ann" }, "become ann"],
])(
  "the error for an unknown become method names the become user and the supported methods (keywords: %j)",
  (user, action) => {
    expect(() => become({}, { become: true, becomeMethod: "magic", ...user })).toThrow(
      expect.objectContaining({
        code: "bad-argument",
        action,
        why: expect.stringMatching(/^become_method must be sudo/),
      }),
    );
  },
);
