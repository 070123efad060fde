import { describe, expect, test } from "vitest";
import {
  keyFileOf,
  planUser,
  readShadow,
  type UserArgs,
  type UserState,
} from "../../../../src/provisioning/modules/accounts/user-plan.ts";
import { argvOf, commandsOf, stdinOf, userArgs, userState } from "../parts/fixtures.ts";

const plan = (args: Partial<UserArgs>, state: Partial<UserState> = {}) =>
  planUser({ ...userArgs, ...args }, { ...userState, ...state });
const fresh = { user: { exists: false } };
const shadow = (hash: string) => ({ shadow: readShadow(`ann:${hash}:1:2:3:4:5:6:`) });
const lookUp = "awk -F: -v name=ann $1 == name /etc/passwd";
const aging = {
  password_expire_min: 2,
  password_expire_max: 3,
  password_expire_warn: 4,
  password_expire_account_disable: 5,
};

test.each<[Partial<UserArgs>, Partial<UserState>, string[]]>([
  [{ state: "absent", force: true }, {}, ["userdel -f ann"]],
  [{ expires: 1_900_000_000_000 }, shadow("x"), ["usermod -e 62178-08-08 ann", lookUp]],
  [
    {
      uid: 5,
      group: "g",
      groups: ["a", "", "b"],
      comment: "c",
      home: "/h",
      shell: "/s",
      expires: 86_400,
      system: true,
      skeleton: "/k",
      umask: "27",
    },
    { ...fresh, groupName: "g" },
    ["useradd -u 5 -g g -G a,b -c c -d /h -s /s -e 1970-01-02 -r -m -k /k -K UMASK=27 ann", lookUp],
  ],
  [
    {
      uid: 1001,
      groups: ["dev", "", "adm", "ann"],
      comment: "Ann",
      shell: "/bin/sh",
      expires: 6 * 86_400,
      ...aging,
    },
    shadow("x"),
    [],
  ],
  [{ state: "absent", remove: true }, {}, ["userdel -r ann"]],
  [
    { uid: 5, non_unique: true, uid_min: 1, uid_max: 9, create_home: false, skeleton: "/k" },
    { ...fresh, hasOwnGroup: true },
    ["useradd -u 5 -o -N -K UID_MIN=1 -K UID_MAX=9 -M ann", lookUp],
  ],
  [{ expires: 0 }, shadow("x"), ["usermod -e 1970-01-01 ann", lookUp]],
  [{ expires: -1 }, shadow("x"), ["usermod -e  ann", lookUp]],
  [{ expires: 7 * 86_400 - 1 }, shadow("x"), []],
  [{ password_expire_max: -1 }, {}, []],
  [{ groups: ["adm"] }, {}, ["usermod -G adm ann", lookUp]],
  [{ groups: ["adm", "dev", "new"] }, {}, ["usermod -G adm,dev,new ann", lookUp]],
  [{ home: "/h", create_home: false }, { hasHome: false }, ["usermod -d /h ann", lookUp]],
  [{ home: "/h" }, {}, ["usermod -d /h ann", lookUp]],
  [aging, {}, ["chage -M 3 -m 2 -W 4 -I 5 ann"]],
  [{ password: "new", update_password: "on_create" }, shadow("old"), []],
  [{ password: "old", password_lock: false }, shadow("old"), []],
  [{ password: "old", password_lock: true }, shadow("!old"), []],
  [{ password: "new", password_lock: true }, shadow("!old"), ["chpasswd -e", "usermod -L ann"]],
  [{ password_lock: true }, shadow("a!"), ["usermod -L ann"]],
  [{ password_lock: false }, shadow("!x"), ["usermod -U ann"]],
  [{ password_lock: false }, shadow("!"), []],
  [{ generate_ssh_key: true }, { hasKey: true }, []],
])(
  "the user module runs only the commands needed to reach the requested account (arguments: %j, host state: %j, commands: %j)",
  (args, state, commands) => expect(commandsOf(plan(args, state).steps)).toEqual(commands),
);

test("all differences are applied by one usermod and shown in the diff", () => {
  const args = {
    uid: 5,
    non_unique: true,
    group: "7",
    groups: ["adm", "new"],
    append: true,
    comment: "c",
    home: "/h",
    move_home: true,
    shell: "/s",
  };
  const { steps, diffs } = plan(args, { groupName: "g", hasHome: false });
  expect(steps.map(({ why }) => why)).toEqual([
    "change the user ann",
    "create the home of ann",
    "look up the user ann",
  ]);
  expect([commandsOf(steps)[0], argvOf(steps[1]).slice(4)]).toEqual([
    "usermod -u 5 -o -g 7 -a -G new -c c -d /h -m -s /s ann",
    ["ann", "/h", "/etc/skel", ""],
  ]);
  expect(diffs).toEqual([
    {
      path: "user ann",
      before: "uid: 1001\ngroup: ann\ngroups: ann,adm,dev\ncomment: Ann\nhome: /home/ann\nshell: /bin/sh\n",
      after: "uid: 5\ngroup: g\ngroups: ann,adm,dev,new\ncomment: c\nhome: /h\nshell: /s\n",
    },
  ]);
});

test("the parent directory of a new home is created first", () => {
  expect(argvOf(plan({ home: "/srv/a/h" }, { ...fresh, hasParent: false }).steps[0])).toContain("/srv/a");
  expect(argvOf(plan({ home: "/srv/a/h/./" }, { ...fresh, hasParent: false }).steps[0])).toContain("/srv/a");
});

test("a password and an SSH key passphrase are passed on stdin, to commands that are marked as secret", () => {
  const key = {
    generate_ssh_key: true,
    force: true,
    ssh_key_type: "rsa",
    ssh_key_bits: 3072,
    ssh_key_comment: "c",
    ssh_key_file: "/k",
    ssh_key_passphrase: "p",
  };
  const { steps } = plan({ password: "hash", ...key }, { hasKey: true });
  expect([steps, steps.map(stdinOf)]).toMatchObject([
    [{ secret: true }, { secret: true }],
    ["ann:hash\n", "p\np\n"],
  ]);
  expect([argvOf(steps[1]).slice(4).join(" "), keyFileOf(userArgs)]).toEqual([
    "ann /k -t rsa -b 3072 -C c",
    ".ssh/id_ed25519",
  ]);
});

describe("user", () => {
  const there = { exists: true, uid: 7, home: "/h", primaryGroup: "own", groups: ["own", "a"] };
  const shadow = (hash: string) => ({ shadow: readShadow(`u:${hash}:9:1:2:3::5:`) });
  test.each<[Partial<UserArgs>, object, string[]]>([
    [{ groups: ["a", "own"] }, {}, []],
    [{ groups: ["a", "b"], append: true }, {}, ["usermod -a -G b u"]],
    [{ uid: 8, home: "/n" }, {}, ["usermod -u 8 -d /n u"]],
    [{ expires: 5 * 86_400 + 1 }, shadow("x"), []],
    [{ expires: 0 }, shadow("x"), ["usermod -e 1970-01-01 u"]],
    [{ password: "x" }, shadow("!x"), []],
    [{ password: "y", password_lock: true }, shadow("!x"), ["chpasswd -e", "usermod -L u"]],
    [{ password_lock: false }, shadow("!"), []],
    [{ password_lock: false }, shadow("x"), []],
    [
      {
        password_expire_min: 1,
        password_expire_max: 2,
        password_expire_warn: 3,
        password_expire_account_disable: -1,
      },
      shadow("x"),
      [],
    ],
    [{ create_home: true, umask: "027", skeleton: "/s" }, { hasHome: false }, ["sh u /h /s 750"]],
    [{ create_home: true }, { hasHome: false }, ["sh u /h /etc/skel "]],
    [{ create_home: true, move_home: true }, { hasHome: false }, ["sh u /h /etc/skel "]],
    [
      { password: "x", update_password: "on_create", expires: -1 },
      { user: { exists: false }, hasOwnGroup: true },
      ["sh useradd -N -e  -M u", "chpasswd -e"],
    ],
    [{ password_lock: true, non_unique: true }, { user: { exists: false } }, ["useradd -M u"]],
    [{ state: "absent", remove: true }, {}, ["userdel -r u"]],
  ])(
    "turns its arguments into useradd, usermod, userdel or chpasswd commands (arguments: %j, host state: %j)",
    (args, state, wanted) => {
      const { steps } = planUser(
        { name: "u", state: "present", update_password: "always", ...args } as UserArgs,
        {
          user: there,
          hasHome: true,
          distrust: "",
          unknownGroups: [],
          groupNames: new Map(),
          ...state,
        } as unknown as UserState,
      );
      const commands = steps.flatMap((step) =>
        step.do === "run" && step.argv[0] !== "awk" ? [step.argv] : [],
      );
      expect(commands.map((argv) => argv.slice(argv[0] === "sh" ? 3 : 0).join(" "))).toEqual(wanted);
    },
  );
});
