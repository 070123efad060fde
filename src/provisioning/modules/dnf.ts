import type { z } from "zod";
import type { JsonObject } from "../../base/json.ts";
import { modulePathSh } from "../host/task-path.ts";
import { linesSaid, outcomeOutput, outputResult } from "../module-kit/answers.ts";
import { choice, defineArgs, flag, list, path, text, whole } from "../module-kit/arguments.ts";
import { defineModule } from "../module-kit/define-module.ts";
import type { Answered, Asking, Plan } from "../module-kit/module.ts";
import { nothing, refuse } from "../module-kit/plan.ts";
import { distrustIn, vetFirstSh } from "../module-kit/vet-paths.ts";

const args = defineArgs({
  name: list("Packages, groups (@name), files; `*` with latest: all.", { aliases: ["pkg"], default: [] }),
  state: choice(["present", "installed", "latest", "absent", "removed"])(
    "Installed, the newest, or not there. Default: present, absent with autoremove.",
  ),
  enablerepo: list("Repositories to use besides.", { default: [] }),
  disablerepo: list("Repositories not to use.", { default: [] }),
  exclude: list("Packages to leave out.", { default: [] }),
  update_cache: flag("Fetch the repositories' data first.", { default: false, aliases: ["expire-cache"] }),
  cacheonly: flag("Do not fetch the repositories' data.", { default: false }),
  update_only: flag("With latest: only what is installed.", { default: false }),
  security: flag("With latest: only for security.", { default: false }),
  bugfix: flag("With latest: only for bugs.", { default: false }),
  autoremove: flag("Remove packages that nothing needs any more.", { default: false }),
  allow_downgrade: flag("Accept an older version than the installed one.", { default: false }),
  allowerasing: flag("Allow to remove what is in the way.", { default: false }),
  best: flag("Fail where the best version cannot be had."),
  nobest: flag("Allow other versions than the best.", { default: false }),
  skip_broken: flag("Leave out what cannot be installed.", { default: false }),
  disable_gpg_check: flag("Accept packages without a valid signature.", { default: false }),
  sslverify: flag("Check the repositories' certificates.", { default: true }),
  install_weak_deps: flag("Install what packages recommend.", { default: true }),
  installroot: path("Root of the system to work on.", { default: "/" }),
  releasever: text("Release to take packages from."),
  conf_file: path("Configuration of dnf."),
  download_only: flag("Only fetch the packages.", { default: false }),
  download_dir: path("Where fetched packages go."),
  disable_excludes: text("Repositories whose own exclude lists do not count: all, main, or a name."),
  disable_plugin: list("Plugins of dnf that are to be off.", { default: [] }),
  enable_plugin: list("Plugins of dnf that are to be on.", { default: [] }),
  list: text("Instead of a change: what there is. installed, updates, available, or a package's name."),
  validate_certs: flag("Check the certificate of an address that a package comes from.", { default: true }),
  lock_timeout: whole("Of Ansible; dnf waits for its lock by itself.", { default: 30 }),
  install_repoquery: flag("Of Ansible; dnf has it.", { default: true }),
  use_backend: text("Of yum in Ansible; dnf is used."),
});
type DnfArgs = z.infer<typeof args>;

/** Exit code of `rpm -q --whatprovides` for each name, then what dnf would upgrade. */
const installedSh = 'for n do rpm -q --whatprovides -- "$n" >/dev/null 2>&1 && echo yes || echo no; done';

const goalOf = (args: DnfArgs): "present" | "latest" | "absent" => {
  if (args.state === "latest") return "latest";
  if (args.state === "absent" || args.state === "removed") return "absent";
  return args.state === undefined && args.autoremove ? "absent" : "present";
};

const given = (condition: boolean, ...flags: readonly string[]) => (condition ? flags : []);

const flagsOf = (args: DnfArgs): readonly string[] => [
  "-y",
  "-q",
  ...args.enablerepo.map((repo) => `--enablerepo=${repo}`),
  ...args.disablerepo.map((repo) => `--disablerepo=${repo}`),
  ...args.exclude.map((name) => `--exclude=${name}`),
  ...given(args.cacheonly, "--cacheonly"),
  ...given(args.update_cache, "--refresh"),
  ...given(args.allowerasing, "--allowerasing"),
  ...given(args.nobest || args.best === false, "--nobest"),
  ...given(args.best === true, "--best"),
  ...given(args.skip_broken, "--skip-broken"),
  ...given(args.disable_gpg_check, "--nogpgcheck"),
  ...given(!args.sslverify || !args.validate_certs, "--setopt=sslverify=0"),
  ...given(args.disable_excludes !== undefined, `--disableexcludes=${args.disable_excludes}`),
  ...args.disable_plugin.map((name) => `--disableplugin=${name}`),
  ...args.enable_plugin.map((name) => `--enableplugin=${name}`),
  ...given(!args.install_weak_deps, "--setopt=install_weak_deps=0"),
  ...given(args.installroot !== "/", `--installroot=${args.installroot}`),
  ...given(args.releasever !== undefined, `--releasever=${args.releasever}`),
  ...given(args.conf_file !== undefined, `--config=${args.conf_file}`),
  ...given(args.download_only, "--downloadonly"),
  ...given(args.download_dir !== undefined, `--downloaddir=${args.download_dir}`),
  ...given(args.security, "--security"),
  ...given(args.bugfix, "--bugfix"),
];

const fieldNames = ["name", "arch", "epoch", "release", "version", "repo"] as const;
const format = "%{name} %{arch} %{epoch} %{release} %{version} %{repoid}\\n";

const listWords = (wanted: string): readonly string[] =>
  ({ installed: ["--installed"], updates: ["--upgrades"], available: [] })[wanted] ?? [wanted];

/** As Ansible tells packages; repoquery calls the installed ones' repository @System. */
const packageIn = (line: string): JsonObject => {
  const fields = Object.fromEntries(
    line.split(" ").map((text, index) => [fieldNames[index] ?? "more", text]),
  );
  const { name, arch, epoch, release, version, repo } = fields;
  const yumstate = repo === "@System" ? "installed" : "available";
  return { ...fields, nevra: `${epoch}:${name}-${version}-${release}.${arch}`, yumstate };
};

function ask(args: DnfArgs) {
  const root = args.installroot === "/" ? undefined : args.installroot;
  const vetting = vetFirstSh({ files: [args.conf_file], used: [root, args.download_dir] });
  const dnf = (...words: readonly string[]) =>
    ({ of: "script", sh: `${vetting}${modulePathSh} "$@"`, args: ["dnf", ...words] }) satisfies Asking;
  const names = args.name.filter((name) => name !== "*");
  return {
    installed: { of: "script", sh: vetting + installedSh, args: args.name },
    upgrades: goalOf(args) === "latest" ? dnf(...flagsOf(args), "check-update", ...names) : undefined,
    listed:
      args.list === undefined
        ? undefined
        : dnf(...flagsOf(args), "repoquery", `--queryformat=${format}`, ...listWords(args.list)),
    unneeded: args.autoremove ? dnf("-q", "repoquery", "--unneeded") : undefined,
  } satisfies Asking;
}

function read({ upgrades, unneeded, listed, ...answers }: Answered<ReturnType<typeof ask>>, args: DnfArgs) {
  const installed = linesSaid(answers.installed);
  return {
    distrust: distrustIn(answers.installed),
    hasNoDnf: [upgrades, listed, unneeded].some((answer) => answer?.code === 127),
    missing: args.name.filter((name, index) => name !== "*" && installed[index] !== "yes"),
    // dnf's word for "there are upgrades".
    hasUpgrades: upgrades?.code === 100,
    unneeded: unneeded === undefined ? [] : linesSaid(unneeded),
    listed:
      listed === undefined
        ? []
        : linesSaid(listed)
            .filter((line) => line !== "")
            .map(packageIn),
  };
}

function plan(args: DnfArgs, state: ReturnType<typeof read>): Plan {
  if (state.distrust !== undefined) return refuse(state.distrust);
  if (state.hasNoDnf) return refuse({ refused: "there is no dnf on the host", isForAnsible: true });
  if (args.list !== undefined) return nothing;
  const goal = goalOf(args);
  const run = (verb: string, names: readonly string[]): Plan => ({
    steps: [
      {
        do: "run",
        why: `${verb} ${names.join(", ") || "packages"}`,
        argv: ["dnf", ...flagsOf(args), verb, ...names],
        env: { LC_ALL: "C" },
      },
    ],
    diffs: [{ path: "packages", before: "", after: `${verb} ${names.join(" ")}\n` }],
  });
  const names = args.name.filter((name) => name !== "*");
  if (args.autoremove && names.length === 0) {
    return state.unneeded.length === 0 ? nothing : run("autoremove", []);
  }
  if (goal === "absent") {
    const there = names.filter((name) => !state.missing.includes(name));
    if (there.length === 0) return nothing;
    return run(args.autoremove ? "autoremove" : "remove", there);
  }
  const missing = args.update_only ? [] : state.missing;
  if (missing.length === 0 && !state.hasUpgrades) return nothing;
  if (goal === "present") return run("install", missing);
  if (missing.length === 0) return run("upgrade", names);
  const install = run("install", missing);
  return state.hasUpgrades
    ? { ...install, steps: [...install.steps, ...run("upgrade", names).steps] }
    : install;
}

/** Playbooks look in `failures` for the names that dnf does not know. */
const failuresIn = ({ stdout, stderr }: { readonly stdout: string; readonly stderr: string }): string[] =>
  [...`${stdout}\n${stderr}`.matchAll(/^No match for argument: (.+)$/gm)].map(
    ([, name]) => `No package ${name} available.`,
  );

export default defineModule({
  kind: "host",
  name: "dnf",
  summary: "Installs, upgrades and removes packages where dnf is the host's package manager.",
  args,
  example: "- name: the proxy\n  dnf: {name: haproxy, state: present}\n",
  reads: "host",
  asksDearly: true,
  failsWith: "result",
  ask,
  read,
  plan,
  result: (state, outcome) =>
    outcome.failed
      ? { results: [], failures: failuresIn(outcomeOutput(outcome)), rc: 1 }
      : { results: state.listed, ...outputResult(outcomeOutput(outcome)) },
});
