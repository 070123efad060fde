import { posix } from "node:path";
import type { z } from "zod";
import { accountEntrySh } from "../../host-scripts/sh/account-lookup.ts";
import { checkSymlinksSh, safeReadsSh } from "../../host-scripts/sh/safe-paths.ts";
import {
  choice,
  decimal,
  defineArgs,
  field,
  flag,
  integerArg,
  path,
  readText,
  text,
} from "../../module-kit/arguments/arguments.ts";
import { integerOrBoolean, nameOrId } from "../../module-kit/arguments/loose-arguments.ts";
import { defineModule } from "../../module-kit/define-module.ts";
import { pathStatQuery } from "../../module-kit/files/attributes.ts";
import { checkPathsQuery, untrustedPathError } from "../../module-kit/files/check-paths.ts";
import { hostPath, joinPath, parentDirectoryOf } from "../../module-kit/files/host-path.ts";
import type { ModuleContext, QueryTree, ResultsFor } from "../../module-kit/module.ts";
import { linesOf, namedLines, outcomeOutput } from "../../module-kit/query-output.ts";
import { libuserDocsText, libuserSh, needsLibuser } from "./libuser.ts";
import { keyFileOf, planUser, readShadow, type UserState } from "./user-plan.ts";

const noEffectNote = "For other init systems; has no effect.";

/** Each list item may itself be a comma-separated list. */
const groupList = field("list of text", (value) =>
  (Array.isArray(value) ? value : [value])
    .flatMap((item) => readText(item).split(","))
    .map((name) => name.trim())
    .filter((name) => name !== ""),
);

const args = defineArgs(
  {
    name: text("The user.", { required: true, aliases: ["user"] }),
    state: choice(["present", "absent"])("Whether the user should exist.", { default: "present" }),
    uid: integerArg("UID."),
    non_unique: flag("Allow a duplicate UID.", { default: false }),
    group: nameOrId("Primary group, by name or GID."),
    groups: groupList("Supplementary groups. They replace the current ones unless append is set."),
    append: flag("Keep groups that the task does not name.", { default: false }),
    comment: text("Full name."),
    home: path("Home directory."),
    create_home: flag("Create the home directory.", { default: true, aliases: ["createhome"] }),
    move_home: flag("Move the home directory when it changes.", { default: false }),
    skeleton: path("Skeleton for a new home directory."),
    shell: path("Login shell."),
    password: text("The password's hash, as `mkpasswd -m sha-512` or the filter password_hash make it.", {
      secret: true,
    }),
    update_password: choice(["always", "on_create"])("Whether to update the password of existing users.", {
      default: "always",
    }),
    password_lock: flag("Lock or unlock the password."),
    password_expire_max: integerArg("Days after which the password must be changed."),
    password_expire_min: integerArg("Days before which it may not be changed."),
    password_expire_warn: integerArg("Days of warning before the password expires."),
    password_expire_account_disable: integerArg(
      "Days after the password has expired until the account is closed.",
    ),
    uid_min: integerArg("Lowest UID for a new user."),
    uid_max: integerArg("Highest UID for a new user."),
    expires: decimal("When the account expires, in seconds since the epoch; below 0: never."),
    system: flag("Use an ID from the system range.", { default: false }),
    umask: text("umask for the new home directory."),
    local: flag("Change the local files on hosts with central authentication.", {
      default: false,
    }),
    force: flag("With absent: also when the user is logged in. With generate_ssh_key: a new key each time.", {
      default: false,
    }),
    remove: flag("With absent: remove the home directory and mail too.", { default: false }),
    generate_ssh_key: flag("Create an SSH key for the user.", { default: false }),
    ssh_key_type: text("Kind of key, as ssh-keygen calls it: rsa, ed25519, ecdsa.", {
      default: "rsa",
      emptyIsNone: true,
    }),
    ssh_key_bits: integerOrBoolean("Size of the key."),
    ssh_key_file: path("Where the key goes, relative to the home. Default: .ssh/id_TYPE."),
    ssh_key_comment: text("The key's comment. Default: ansible-generated on HOST."),
    ssh_key_passphrase: text("The key's passphrase. Default: none.", { secret: true }),
    seuser: text("SELinux user. Accepted for roles that set it; hosts without SELinux have none."),
    login_class: text(noEffectNote),
    authorization: text(noEffectNote),
    profile: text(noEffectNote),
    role: text(noEffectNote),
    hidden: flag(noEffectNote),
  },
  {
    check({ state, password = "", expires = 0 }) {
      // Reject a line break, because chpasswd would read the next line as another user's password.
      if (password.includes("\n"))
        return { message: '"password" has a line break', fix: 'write "{{ … | trim }}"' };
      if (state === "present" && !isHash(password))
        return {
          message: '"password" is not a hash, so it would be stored in clear text and allow no login',
          fix: `write "{{ … | password_hash('sha512') }}", or "!" to disable the password`,
        };
      return expires > 0 && Number.isNaN(new Date(expires * 1000).getTime())
        ? { message: '"expires" is out of range', fix: "give it in seconds, or -1 for never" }
        : undefined;
    },
  },
);

/** True for a crypt hash, or for a marker that disables password logins. */
const isHash = (password: string): boolean =>
  /^!{0,2}\$(?![156]\$.*[^\w$./=][^$]*$)[^$]+\$.+/.test(password) ||
  /^[*!x]*$/.test(password) ||
  /^[./0-9A-Za-z]{13}$/.test(password);

/**
 * Prints further account details. $1 is the user, $2 the primary group, $3 the home and $4 the SSH key file; the
 * supplementary groups follow. A home need not be a directory (/dev/null). A new user's home and key may already exist.
 */
const accountDetailsSh = `${accountEntrySh}
printf 'shadow %s\\n' "$(getent shadow "$1" 2>/dev/null)"
getent group "$1" >/dev/null 2>&1 && echo own-group
case $1 in *[!0-9]*) ;; *) entry group "$1" >/dev/null && echo own-group;; esac
[ -z "$2" ] || { g=$(getent group "$2"); n=\${g#*:*:}; printf 'group %s\\n' "\${g:+\${g%%:*}:\${n%%:*}}"; }
h=$3; [ -n "$h" ] || { h=$(entry passwd "$1"); h=\${h#*:*:*:*:*:}; h=\${h%%:*}; }; [ -n "$h" ] && [ -e "$h" ] && echo home
b=$h; [ -n "$b" ] || b=$(useradd -D 2>/dev/null | sed -n 's/^HOME=//p')/$1
k=$4; case $k in /*) ;; *) k=$b/$k;; esac; [ -e "$k" ] || [ -e "$k.pub" ] && echo key
printf 'host %s\\n' "$(hostname)"; shift 4
for g; do if n=$(getent group "$g" 2>/dev/null); then printf 'named %s:%s\\n' "$g" "\${n%%:*}"
else printf 'unknown-group %s\\n' "$g"; fi; done`;

/**
 * Prints the user's public key. Runs after `accountDetailsSh`. The file is read with symlink checks, because the user
 * could replace it with a symlink to a secret, and playbooks copy the key elsewhere.
 */
const publicKeySh = `if [ -f "$k.pub" ] && [ -r "$k.pub" ]; then
  if said=$(exec 2>&1; take "$k.pub"; head -n 1 <&5); then
    printf 'public-key %s\\nfingerprint %s\\n' "$said" "$(printf '%s\\n' "$said" | ssh-keygen -l -f - 2>/dev/null)"
  else printf 'distrust %s\\n' "$said"; fi
fi`;

/** Checks the path to a new home, since useradd and usermod follow every symlink in it. Runs after `accountDetailsSh`. */
const newHomeSh = `[ -d "$h" ] || said=$(vet "$h" 2>&1) || printf 'distrust %s\\n' "$said"`;

/** Checks the path to an existing home for untrusted symlinks, before userdel removes the home or usermod moves it. */
const oldHomeSh = `old=$(entry passwd "$name" | cut -d: -f6)
[ -z "$old" ] || said=$(vet "$(dirname -- "$old")" use 2>&1) || printf 'distrust %s\\n' "$said"`;

function scriptOf(args: UserArgs): string {
  const isPresent = args.state === "present";
  const makesHome = isPresent && args.home !== undefined && (args.create_home || args.move_home);
  const more = [
    ...(makesHome ? [newHomeSh] : []),
    ...((isPresent ? args.move_home : args.remove) ? [oldHomeSh] : []),
    ...(isPresent && args.generate_ssh_key ? [publicKeySh] : []),
  ];
  const baseScript = args.local ? `${libuserSh("passwd")}\n${accountDetailsSh}` : accountDetailsSh;
  return more.length === 0
    ? baseScript
    : [safeReadsSh, checkSymlinksSh, "name=$1", baseScript, ...more].join("\n");
}

type UserArgs = z.infer<typeof args>;

/**
 * Expands the path arguments. As in Ansible, `~` is the home of the user who runs the task, not of the user being
 * managed.
 */
const withHostPaths = (args: UserArgs, context: ModuleContext): UserArgs => ({
  ...args,
  home: args.home && hostPath(args.home, context),
  shell: args.shell && hostPath(args.shell, context),
  skeleton: args.skeleton && hostPath(args.skeleton, context),
  ssh_key_file: args.ssh_key_file && hostPath(args.ssh_key_file, context),
});

function ask(args: UserArgs) {
  const groups = args.groups ?? [];
  const words = [args.name, args.group ?? "", args.home ?? "", keyFileOf(args), ...groups];
  return {
    user: { of: "user", name: args.name },
    more: { of: "script", sh: scriptOf(args), args: words },
    parent: args.home === undefined ? undefined : pathStatQuery(parentDirectoryOf(joinPath(args.home))),
    skeleton: checkPathsQuery({ used: [args.state === "absent" ? undefined : args.skeleton] }),
  } satisfies QueryTree;
}

function read({ user: found, more, parent, skeleton }: ResultsFor<ReturnType<typeof ask>>): UserState {
  const fields = namedLines(more);
  const isForLibuser = needsLibuser(fields);
  const user = isForLibuser ? { exists: false } : found;
  const [groupName = "", groupId] = fields.one("group").split(":");
  return {
    user,
    isForLibuser,
    shadow: isForLibuser ? undefined : readShadow(fields.one("shadow")),
    hasOwnGroup: fields.has("own-group"),
    groupName,
    groupId,
    hasHome: fields.has("home"),
    hasParent: parent?.stat.exists !== false,
    hasKey: fields.has("key"),
    publicKey: fields.one("public-key").trimEnd(),
    fingerprint: fields.one("fingerprint"),
    distrust:
      (user.exists && fields.has("home") ? undefined : untrustedPathError(skeleton)) ??
      fields.one("distrust"),
    host: fields.one("host"),
    groupNames: new Map(fields.all("named").map((pair) => pair.split(":") as [string, string])),
    unknownGroups: fields.all("unknown-group"),
  };
}

export default defineModule({
  kind: "host",
  name: "user",
  summary: "Manages a user account: groups, home, shell, password and SSH key.",
  note: libuserDocsText,
  differences: [
    "A `password` that differs only by a leading `!` is set, which locks the account. Ansible leaves it unlocked.",
  ],
  args,
  example:
    "- name: Create the deploy user\n  user:\n    name: deploy\n    groups: [docker]\n    append: true\n    shell: /bin/bash\n",
  reads: "host",
  hasExpensiveQueries: true,
  failsWith: ["name", "rc"],
  ask: (args, context) => ask(withHostPaths(args, context)),
  read,
  plan: (args, state, context) => planUser(withHostPaths(args, context), state, context.isUnsure),
  result(state, outcome, given, context) {
    const args = withHostPaths(given, context);
    const isAbsent = args.state === "absent";
    // Check mode returns no fields for a user who would be created or removed.
    if (context.check && state.user.exists === isAbsent && !outcome.failed) return {};
    const { stderr } = outcomeOutput(outcome);
    if (isAbsent)
      return {
        ...(stderr !== "" && !outcome.failed && { stderr, stderr_lines: linesOf(stderr) }),
        name: args.name,
        state: "absent",
        ...(state.user.exists && { remove: args.remove, force: args.force }),
      };
    const lines = linesOf(outcomeOutput(outcome).stdout);
    const entry = lines.find((line) => line.startsWith(`${args.name}:`)) ?? "";
    const [, , newUid, newGid, , newHome, newShell] = entry.split(":");
    const { user } = state;
    const uid = args.uid ?? user.uid ?? Number(newUid);
    const gid = newGid === undefined ? (user.gid ?? Number.NaN) : Number(newGid);
    const home = args.home ?? user.home ?? newHome;
    const shell = args.shell ?? user.shell ?? newShell;
    const publicKey = lines.find((line) => /^(ssh|ecdsa)-/.test(line)) ?? state.publicKey;
    const fingerprint = lines.find((line) => /^\d+ \w+:/.test(line)) ?? state.fingerprint;
    return {
      name: args.name,
      state: "present",
      ...(user.uid === undefined
        ? { create_home: args.create_home, system: args.system }
        : { append: args.append, move_home: args.move_home }),
      uid: Number.isNaN(uid) ? undefined : uid,
      group: Number.isNaN(gid) ? undefined : gid,
      home,
      shell,
      comment: args.comment ?? user.gecos ?? "",
      groups: args.groups?.join(","),
      password: args.password === undefined ? undefined : "NOT_LOGGING_PASSWORD",
      ...(args.generate_ssh_key && {
        ssh_key_file: home && posix.resolve(home, keyFileOf(args)),
        ssh_public_key: publicKey || undefined,
        ssh_fingerprint: fingerprint || undefined,
      }),
    };
  },
});
