import type { z } from "zod";
import { type GitLogin, gitLogin } from "../../base/git-login.ts";
import { shellQuote } from "../../base/shell-quote.ts";
import { safeTreesSh } from "../host/safe-trees.ts";
import type { Env, RunStep, Step } from "../host/step.ts";
import { modulePathSh } from "../host/task-path.ts";
import { textOf } from "../module-kit/answers.ts";
import { defineArgs, flag, path, refused, text, wholeOrNo } from "../module-kit/arguments.ts";
import { cleanUpSh } from "../module-kit/clean-up.ts";
import { makeFolder } from "../module-kit/copy-file.ts";
import { defineModule } from "../module-kit/define-module.ts";
import { folderOf, hostPath } from "../module-kit/host-path.ts";
import type { ModuleContext, Plan } from "../module-kit/module.ts";
import { nothing, refuse, told } from "../module-kit/plan.ts";
import { vetFirstSh } from "../module-kit/vet-paths.ts";
import { foreignCheckout, type GitState, lookSh, noAnswer, readGit } from "./parts/git-state.ts";
import { plainName, type Target, targetOf, wrongVersion } from "./parts/git-version.ts";

const args = defineArgs(
  {
    repo: text("The repository.", { required: true, aliases: ["name"] }),
    dest: path("Where the checkout lies. Needed unless clone is false."),
    version: text("A branch, a tag, a commit, or HEAD.", { default: "HEAD" }),
    remote: text("What the repository is called in the checkout.", { default: "origin" }),
    refspec: text("What else to fetch.", { emptyIsNone: true }),
    clone: flag("Clone when there is nothing yet.", { default: true }),
    update: flag("Fetch what is new.", { default: true }),
    force: flag("Throw away what was changed in the checkout.", { default: false }),
    depth: wholeOrNo("Only so many commits of history."),
    single_branch: flag("Only the history of version.", { default: false }),
    bare: flag("No checkout, only the repository.", { default: false }),
    recursive: flag("Submodules too.", { default: true }),
    track_submodules: flag("Submodules follow their branches.", { default: false }),
    reference: path("A repository of the host to borrow objects from.", { emptyIsNone: true }),
    verify_commit: flag("The commit must have a good signature.", { default: false }),
    accept_hostkey: flag("Accept any host key.", { default: false }),
    accept_newhostkey: flag("Accept the key of a host that is not known yet.", { default: false }),
    key_file: path("Private key to log in with.", { emptyIsNone: true }),
    ssh_opts: text("More options for ssh."),
    executable: path("The git to use.", { emptyIsNone: true, default: "git" }),
    archive: refused("is not made here: command: git -C DEST archive --output FILE VERSION"),
    archive_prefix: refused("belongs to archive, which is not made here"),
    separate_git_dir: refused("is not possible: the repository lies in dest"),
    gpg_whitelist: refused("is not possible: verify_commit trusts the keys that the host's gpg trusts"),
    gpg_allowlist: refused("is not possible: verify_commit trusts the keys that the host's gpg trusts"),
    umask: text("umask of the checkout, in octal digits."),
  },
  {
    exclusive: [],
    check: (args) =>
      args.accept_hostkey && args.accept_newhostkey
        ? "only one of accept_hostkey, accept_newhostkey may be given"
        : args.dest === undefined && args.clone
          ? "dest must be given, unless clone is false"
          : wrongVersion(args.version),
  },
);
type GitArgs = z.infer<typeof args>;

/** Empty where only the repository is asked. */
const destOf = ({ dest }: GitArgs, context: ModuleContext): string =>
  dest === undefined ? "" : hostPath(dest, context);

/** An address is no path: only ~ at its start is expanded. */
const withHome = (given: GitArgs, context: ModuleContext): GitArgs =>
  given.repo.startsWith("~") ? { ...given, repo: hostPath(given.repo, context) } : given;

/** As a path, a repository of the host would be cloned by links, and depth would mean nothing. */
const repoOf = ({ repo }: GitArgs): GitLogin => gitLogin(repo.startsWith("/") ? `file://${repo}` : repo);

function sshCommand(given: GitArgs, context: ModuleContext): string {
  const options = [
    ...(given.key_file === undefined
      ? []
      : ["-i", shellQuote(hostPath(given.key_file, context)), "-o", "IdentitiesOnly=yes"]),
    ...(given.accept_hostkey ? ["-o", "StrictHostKeyChecking=no"] : []),
    ...(given.accept_newhostkey ? ["-o", "StrictHostKeyChecking=accept-new"] : []),
    ...(given.ssh_opts === undefined ? [] : [given.ssh_opts]),
  ];
  // The task's own way to ssh stays, and gets the options.
  const { GIT_SSH_COMMAND: command, GIT_SSH: program } = context.call?.environment ?? {};
  const ssh = command ?? (program === undefined ? "ssh" : shellQuote(program));
  return options.length === 0 ? "" : `${ssh} -o BatchMode=yes ${options.join(" ")}`;
}

function vettingSh({ dest, repo, reference, key_file }: GitArgs, context: ModuleContext): string {
  const whole = (path: string | undefined) => path && hostPath(path, context);
  const local = /^(?:file:\/\/)?(\/.*)/s.exec(repo)?.[1];
  return vetFirstSh({
    files: [whole(key_file)],
    read: [local, whole(reference)],
    used: [dest && `${whole(dest)}/.git`],
  });
}

function isRight(given: GitArgs, state: GitState, target: Target): boolean {
  // A bare repository stays on its branch, whatever the version is.
  const commit = given.bare ? (state.refs?.get(`refs/heads/${state.branch}`) ?? state.head) : target.commit;
  const isWhole = !state.isDirty && !(given.recursive && state.lacksSubmodule);
  return state.isThere && isWhole && state.head.startsWith(commit) && state.url === repoOf(given).address;
}

/** What HEAD's commit does not tell: other branches and tags, a signature that failed last time, and so on. */
function mayLag(given: GitArgs, { refs, localRefs, branch }: GitState, target: Target): boolean {
  if (!given.bare && (given.verify_commit || given.track_submodules || branch !== (target.branch ?? "")))
    return true;
  // Who names a commit, or asks for little history, wants no more than that version.
  if (!given.bare && (given.depth || given.single_branch || target.commit === given.version)) return false;
  const ownName = (name: string) =>
    given.bare ? name : name.replace(/^refs\/heads\//, `refs/remotes/${given.remote}/`);
  const isBehind = ([name, id]: readonly [string, string]) =>
    /^refs\/(heads|tags)\/[^^]+$/.test(name) && localRefs.get(ownName(name)) !== id;
  return given.refspec !== undefined || [...(refs ?? [])].some(isBehind);
}

function plan(given: GitArgs, state: GitState, context: ModuleContext): Plan {
  const dest = destOf(given, context);
  if (state.distrust !== undefined) return refuse(state.distrust);
  if (!state.hasGit)
    return refuse(
      given.executable === "git"
        ? "there is no git on the host: install the package git"
        : `there is no program "${given.executable}" on the host`,
    );
  if (!state.isThere && !given.clone)
    return state.refs === undefined ? refuse(noAnswer(state, repoOf(given).address)) : nothing;
  if (state.isOccupied)
    return refuse(
      told(
        `"${dest}" holds something, but no checkout`,
        `fatal: destination path '${dest}' already exists and is not an empty directory.`,
      ),
    );
  if (state.isThere && !given.update) return nothing;
  if (state.refs === undefined) return refuse(noAnswer(state, repoOf(given).address));
  // In a check, the task that makes git trust it may have been left out.
  if (state.isForeign && !context.check) return refuse(foreignCheckout(dest));
  const target = targetOf(given, state.refs, state);
  if (target === undefined)
    return refuse(
      told(
        `"${repoOf(given).address}" has no branch, tag or commit "${given.version}"`,
        `Failed to checkout ${given.version}`,
      ),
    );
  if (given.version === "HEAD" && state.isOwnBranch && target.branch !== state.branch)
    return refuse(
      told(
        `"${dest}" is on the branch ${state.branch}, which the repository does not have`,
        `Failed to checkout branch ${state.branch}`,
        { fix: `to leave that branch, name another: "version: ${target.branch ?? target.commit}"` },
      ),
    );
  if (state.isDirty && !given.force) {
    return refuse(
      told(
        `"${dest}" has local changes (force: true throws them away)`,
        `Local modifications exist in the destination: ${dest} (force=no).`,
      ),
    );
  }
  if (isRight(given, state, target)) {
    if (!mayLag(given, state, target) || context.check) return nothing;
    return { steps: updateSteps(given, state, target, context), diffs: [], unchanged: true };
  }
  const steps = state.isThere
    ? updateSteps(given, state, target, context)
    : cloneSteps(given, target, context);
  return {
    steps,
    diffs: [{ path: dest, before: state.head === "" ? "" : `${state.head}\n`, after: `${target.commit}\n` }],
  };
}

/** One git command after the other, with what they share: environment, umask. */
function runner(given: GitArgs, context: ModuleContext) {
  const ssh = sshCommand(given, context);
  const { config } = repoOf(given);
  const env: Env = {
    GIT_TERMINAL_PROMPT: "0",
    ...(ssh === "" ? {} : { GIT_SSH_COMMAND: ssh }),
    ...(config === "" ? {} : { GIT_CONFIG_PARAMETERS: config }),
  };
  return (why: string, ...words: readonly string[]): RunStep => ({
    do: "run",
    why,
    argv: [given.executable, ...words],
    taskPath: "first",
    env,
    umask: given.umask,
  });
}

/**
 * $1 the folder, then the command that clones into it. git goes by the whole path, at each turn: where others can change
 * names on the way, they could have it run a hook of theirs. So it clones elsewhere, and the checkout is moved.
 * That is /var/tmp, which may be small: where it is another file system, rather the nearest folder above, on that of the
 * checkout, that is ours and hands nothing down.
 * What is moved inherits nothing. Where the folder hands down a group or an ACL, all is made anew in it, with the bits that
 * git asks for: folders by mkdir, as cp would give them the umask's. A file with more names is also another repository's.
 */
const cloneSh = `${safeTreesSh}
to=$1 start=$PWD; shift; if [ -d "$to" ]; then reach "$to/."; else reach "$to"; fi
if ours; then cd -P -- "$start" && ${modulePathSh} && exec "$@"; fi
near() { disk=$(stat -c %d .); [ "$disk" != "$(stat -c %d /var/tmp/.)" ] || return
until ours; do [ "$PWD" != / ] && cd -P .. || return; done
bequest .; [ -z "$l" ] && [ "$disk" = "$(stat -c %d .)" ] && mktemp -d "\${PWD%/}/.provision-XXXXXXXX"; }
new=$(near 2>/dev/null || mktemp -d /var/tmp/provision-XXXXXXXX) || exit; cd -P -- "$start"
${cleanUpSh('rm -rf -- "$new"')}
for word do shift; [ "$word" != "$to" ] || word=$new/it; set -- "$@" "$word"; done
${modulePathSh} "$@" || { code=$?; tell "the clone was made in \${new%/*}/, as others can change the way to $to" \\
"fix: if space ran out, make room there; or clone into a folder that only root and who acts (become_user) can change"; exit $code; }
grow "$to" "$start" && cd -P -- "$start" && reach "$to/."; private; trap 'clean; rm -rf -- "$new"' EXIT
bequest .; if [ -z "$l" ]; then mv -- "$new/it" t && cd -P t && k=3; else mkdir t && cd -P t && k=3 &&
(exec 8<.; cd -P "$new/it" && find . -type f -links 1 -exec chmod go=u {} + &&
find . -type d ! -name . -exec sh -c 'cd -P /proc/self/fd/8/. && mkdir -- "$@"' sh {} +) && cp -RP -- "$new/it/." .; fi && settle :`;

function cloneSteps(given: GitArgs, target: Target, context: ModuleContext): readonly Step[] {
  const run = runner(given, context);
  const dest = destOf(given, context);
  const byCommit = target.commit === given.version || target.ref !== undefined;
  const more = given.refspec ?? target.ref;
  const isNamed = !byCommit && given.version !== "HEAD";
  // A whole clone has the repository's default branch too, which --branch would leave out.
  const isWhole = !(given.depth || given.single_branch);
  const named = isNamed && !isWhole ? ["--branch", target.branch ?? plainName(given)] : [];
  const switched =
    isNamed && target.branch !== undefined
      ? ["-B", target.branch, "--track", `refs/remotes/${given.remote}/${target.branch}`]
      : [isNamed ? `refs/tags/${plainName(given)}` : target.commit];
  const shallow = given.depth && !byCommit ? ["--depth", String(given.depth)] : [];
  const flags = [
    ...(given.bare ? ["--bare"] : ["--origin", given.remote]),
    ...named,
    ...shallow,
    ...(given.single_branch ? ["--single-branch"] : []),
    ...(given.reference === undefined ? [] : ["--reference", hostPath(given.reference, context)]),
  ];
  const { address } = repoOf(given);
  const clone = run(`clone ${address}`, "clone", ...flags, "--", address, dest);
  return [
    makeFolder(folderOf(dest)),
    { ...clone, taskPath: undefined, argv: ["sh", "-c", cloneSh, "sh", dest, ...clone.argv] },
    ...(given.bare
      ? [run("name the remote", "-C", dest, "config", `remote.${given.remote}.url`, repoOf(given).address)]
      : []),
    ...(more === undefined
      ? []
      : [run(`fetch ${more}`, "-C", dest, "fetch", ...shallow, given.remote, more)]),
    ...(!given.bare && (byCommit || (isNamed && isWhole))
      ? [run(`check out ${given.version}`, "-C", dest, "checkout", "--force", ...switched)]
      : []),
    ...afterSteps(given, target, context),
  ];
}

/** A clone that was to be small does not get all the other branches with its first update. */
function onlyRef(given: GitArgs, { refs }: GitState, { branch }: Target): string | undefined {
  if (given.bare || !(given.depth || given.single_branch)) return undefined;
  const [head, tag] = [`refs/heads/${branch}`, `refs/tags/${plainName(given)}`];
  if (branch === undefined) return refs?.has(tag) === true ? `+${tag}:${tag}` : undefined;
  return refs?.has(head) === true ? `+${head}:refs/remotes/${given.remote}/${branch}` : undefined;
}

function updateSteps(
  given: GitArgs,
  state: GitState,
  target: Target,
  context: ModuleContext,
): readonly Step[] {
  const run = runner(given, context);
  const dest = destOf(given, context);
  const readdress =
    state.url === repoOf(given).address
      ? []
      : [run("set the address", "-C", dest, "config", `remote.${given.remote}.url`, repoOf(given).address)];
  // A commit that is no branch's last would not be among the few.
  const depth =
    given.depth && (target.commit !== given.version || given.refspec !== undefined)
      ? ["--depth", String(given.depth)]
      : [];
  const only = onlyRef(given, state, target);
  const heads = given.bare ? "+refs/heads/*:refs/heads/*" : `+refs/heads/*:refs/remotes/${given.remote}/*`;
  const specs = [only ?? heads, ...[given.refspec ?? target.ref ?? []].flat()];
  const fetch = run(
    `fetch ${repoOf(given).address}`,
    "-C",
    dest,
    "fetch",
    ...(only !== undefined && given.depth ? [] : ["--tags"]),
    "--force",
    ...depth,
    given.remote,
    ...specs,
  );
  if (given.bare) return [...readdress, fetch];
  // From the remote's branch a new one learns what it follows; one that is there keeps what it was told.
  const start = state.localRefs.has(`refs/heads/${target.branch}`)
    ? target.commit
    : `refs/remotes/${given.remote}/${target.branch}`;
  const checkout =
    target.branch === undefined
      ? ["checkout", "--force", target.commit, "--"]
      : ["checkout", "--force", "-B", target.branch, start, "--"];
  return [
    ...readdress,
    fetch,
    run(`check out ${given.version}`, "-C", dest, ...checkout),
    run("throw away local changes", "-C", dest, "reset", "--hard", target.commit, "--"),
    ...(given.recursive
      ? [run("tell submodules their addresses", "-C", dest, "submodule", "sync", "--recursive")]
      : []),
    ...afterSteps(
      given,
      target,
      context,
      given.force && state.isDirty && !state.head.startsWith(target.commit),
    ),
  ];
}

/** The steps whose output the result reads. */
const deeds = { submodules: "submodules", commit: "commit" } as const;

function afterSteps(
  given: GitArgs,
  { annotatedTag, commit }: Target,
  context: ModuleContext,
  isForced = false,
): readonly Step[] {
  if (given.bare) return [];
  const run = runner(given, context);
  const dest = destOf(given, context);
  const verify = annotatedTag === undefined ? ["verify-commit", "HEAD"] : ["verify-tag", annotatedTag];
  const flags = [...(given.track_submodules ? ["--remote"] : []), ...(isForced ? ["--force"] : [])];
  const update = run(
    "update submodules",
    "-C",
    dest,
    "submodule",
    "update",
    "--init",
    "--recursive",
    ...flags,
  );
  const readCommit = run("read the whole name of the commit", "-C", dest, "rev-parse", "HEAD");
  return [
    ...(given.recursive ? [{ ...update, deed: deeds.submodules }] : []),
    ...(given.verify_commit ? [run("check the signature", "-C", dest, ...verify)] : []),
    ...(commit.length < 40 ? [{ ...readCommit, deed: deeds.commit }] : []),
  ];
}

export default defineModule({
  kind: "host",
  name: "git",
  summary: "Checks out a repository, and keeps it at a version.",
  differences: [
    "A checkout that is right is not fetched into if `version` is a commit, or with `depth` or `single_branch`.",
    "A tag that has moved (`nightly`) is followed without `force`. There every later run fails.",
    "Where others can change the way to `dest`, a new clone is made in /var/tmp, or in a folder above `dest` on its file system, and then moved: that place needs the room, and a `post-checkout` hook runs there.",
  ],
  args,
  example:
    "- name: our own tools\n  git: {repo: 'https://git.example.com/tools.git', dest: /opt/tools, version: v1.4}\n",
  reads: "world",
  ask(written, context) {
    const given = withHome(written, context);
    return {
      of: "script",
      sh: vettingSh(given, context) + lookSh,
      args: [
        given.executable,
        destOf(given, context),
        repoOf(given).address,
        given.remote,
        given.bare ? "bare" : "",
        sshCommand(given, context),
        repoOf(given).config,
      ],
    };
  },
  read: readGit,
  plan: (given, state, context) => plan(withHome(given, context), state, context),
  result(state, { failed, steps }, written, context) {
    const given = withHome(written, context);
    const target = state.refs && targetOf(given, state.refs, state);
    // To Ansible a checkout that is missing is a change, also where it is not to be made.
    if (!failed && !state.isThere && !given.clone)
      return { changed: true, before: null, after: target?.commit ?? given.version };
    const printedBy = (deed: string) =>
      steps.find(({ step }) => step.do === "run" && step.deed === deed)?.result.stdout;
    // git prints a line for each submodule that it moves.
    const hasMoved = (printedBy(deeds.submodules)?.length ?? 0) > 0;
    // A version may be the beginning of a commit's name.
    const printed = printedBy(deeds.commit);
    const head = printed === undefined ? state.head : textOf(printed).trim();
    const commit = target && head.startsWith(target.commit) ? head : target?.commit;
    return {
      ...(hasMoved && { changed: true, submodules_changed: true }),
      before: state.head === "" ? null : state.head,
      after: given.update || !state.isThere ? (commit ?? null) : state.head,
      remote_url_changed: state.isThere && state.url !== repoOf(given).address,
    };
  },
});
