/** The shell scripts of apt, pip and git. The package managers are fake programs that record their arguments. */
import { describe, expect, test } from "vitest";
import { shellQuote } from "../../../../src/base/text/shell-quote.ts";
import {
  aptStatusSh,
  aptStep,
  updateListsStep,
} from "../../../../src/provisioning/modules/apt/apt-command.ts";
import { debQueries, planDeb } from "../../../../src/provisioning/modules/apt/apt-deb.ts";
import { ppaQueries } from "../../../../src/provisioning/modules/apt/apt-ppa.ts";
import {
  readSources,
  restoreOnFailure,
  sourcesSh,
} from "../../../../src/provisioning/modules/apt/apt-sources.ts";
import { aptQueries } from "../../../../src/provisioning/modules/apt/apt-state.ts";
import { gitStateSh } from "../../../../src/provisioning/modules/git/git-state.ts";
import { listPipPackagesSh } from "../../../../src/provisioning/modules/language-packages/pip-list.ts";
import { createVirtualenvStep } from "../../../../src/provisioning/modules/language-packages/pip-virtualenv.ts";
import { because } from "../../../support/skip-reasons.ts";
import { fakeTreeHost, missingProgramsReason, silentSuccess, successWithOutput } from "./fake-tree-host.ts";
import { aptArgs, argvOf, context } from "./fixtures.ts";

describe("apt", () => {
  const unasked = "-s|-o|Debug::NoLocking=true|-y|-o|DPkg::Lock::Timeout=60";

  test.each([[{}], [{ "policy-rc.d": "700 own" }]])(
    "policy_rc_d applies only while the command runs, and /usr/sbin is then restored to %j",
    (left) => {
      const t = fakeTreeHost();
      t.sh("mkdir -p usr/sbin");
      if ("policy-rc.d" in left) t.put("usr/sbin/policy-rc.d", "own", 0o700);
      const step = aptStep("", ["sh", "-c", "stat -c %a usr/sbin/policy-rc.d; usr/sbin/policy-rc.d"], {
        ...aptArgs,
        policy_rc_d: 101,
      });
      expect(t.run(step.argv)).toEqual({ code: 101, stdout: "755\n", stderr: "" });
      expect(t.tree("usr/sbin")).toEqual(left);
    },
  );

  test("a failed update of the package lists is retried with capped exponential backoff", () => {
    const t = fakeTreeHost({ "apt-get": "exit 1", sleep: "" });
    const step = updateListsStep(
      { lock_timeout: 7, update_cache_retries: 5, update_cache_retry_max_delay: 6 },
      true,
    );
    expect(t.act(step)).toEqual({ ...silentSuccess, code: 100 });
    expect(t.calls()).toEqual([
      "apt-get|-o|APT::Update::Error-Mode=any|-o|DPkg::Lock::Timeout=7|update",
      ...[1, 2, 4, 6].flatMap((pause) => [`sleep|${pause}`, "apt-get|-o|DPkg::Lock::Timeout=7|update"]),
    ]);
  });

  test("the status script reports the number and age of package lists, the process holding dpkg's lock and an interrupted dpkg run", () => {
    const t = fakeTreeHost({ date: "echo 2000" });
    const ask = () => t.ask({ sh: aptStatusSh, args: [] });
    expect(ask()).toEqual(successWithOutput("lists 0", "now 2000", "no-python-apt"));
    t.sh("mkdir -p var/lib/dpkg/info; touch var/lib/dpkg/info/python3-apt.list");
    t.sh(`mkdir -p var/lib/apt/lists var/lib/apt/periodic var/lib/dpkg/updates proc/1/fd proc/2/fd proc/3/fd proc/47/fd; cd var/lib
      touch apt/lists/a_Packages apt/lists/b_Packages.lz4 apt/lists/c_Sources apt/lists/d_Release dpkg/lock-frontend dpkg/updates/0001 dpkg/updates/0002
      touch -d @1000 apt/periodic/update-success-stamp; touch -d @1999 apt/lists; i=$(stat -c %i dpkg/lock-frontend); cd ../../proc
      for p in 1 2 47; do ln -s "$T/var/lib/dpkg/lock-frontend" $p/fd/3; done; ln -s "$T/var/lib/dpkg/lock.old" 3/fd/3; echo upgrader >47/comm
      printf '1: POSIX ADVISORY %s 0 EOF\\n' "READ 1 08:01:$i" "WRITE 2 08:01:1$i" "WRITE 3 08:02:$i" "WRITE 47 08:01:$i" "WRITE 47 08:01:$i" >locks`);
    expect(ask()).toEqual(
      successWithOutput("lists 3", "fetched 1000", "now 2000", "held 47 upgrader", "interrupted"),
    );
  });

  test("the output of an apt-get simulation is reduced to its changes, errors and summary line", () => {
    const kept = ["Inst a (1)", "Conf a (1)", "Remv b", "Purg c", "E: no", "12 upgraded, 0 newly installed"];
    const t = fakeTreeHost({
      "apt-get": `printf '%s\\n' Installing 'Get Inst a' '${kept.join("' '")}' "$LC_ALL" >&2; exit 100`,
    });
    const asked = aptQueries({ ...aptArgs, name: ["a*", "b>=2"] }, context);
    expect([t.ask(asked.simulation), t.ask(asked.least)]).toEqual([
      successWithOutput(...kept),
      successWithOutput(...kept),
    ]);
    expect(t.calls()).toEqual([
      `apt-get|${unasked}|-o|APT::Cmd::Pattern-Only=true|install|--no-upgrade|a*`,
      `apt-get|${unasked}|satisfy|b (>= 2)`,
    ]);
  });

  test("the output of an apt-get simulation keeps the lines before the summary, prefixed with |", () => {
    const t = fakeTreeHost({
      "apt-get": "printf '%s\\n' NOTE 'Reading package lists...' '  held' '0 upgraded, 1 not' 'W: late'",
    });
    expect(t.ask(aptQueries({ ...aptArgs, name: ["a*"] }, context).simulation)).toEqual(
      successWithOutput("|Reading package lists...", "|  held", "0 upgraded, 1 not"),
    );
  });

  const dpkgQuery = `for name do :; done; case $name in
    'b*') printf '%s\\n' 'installed bc 1' 'not-installed bd' 'config-files be 1';; ?) echo "installed $name 1.5";; esac`;
  test.each([
    [["b*", "c=1.*", "d/sid", "e=2.*", "f=1"], [`apt-get|${unasked}|--auto-remove|--purge|remove|bc|be|c|d`]],
    [["none*"], []],
  ])("removing %j is simulated with the packages and versions that dpkg knows", (name, calls) => {
    const t = fakeTreeHost({ "apt-get": "", "dpkg-query": dpkgQuery });
    const asked = aptQueries({ ...aptArgs, state: "absent", purge: true, autoremove: true, name }, context);
    expect(t.ask(asked.simulation)).toEqual(silentSuccess);
    expect(t.calls().filter((call) => call.startsWith("apt-get"))).toEqual(calls);
  });

  test("leftovers of a removal or a failed installation are listed for purging", () => {
    const t = fakeTreeHost({ "dpkg-query": 'echo "$4"' });
    const left = ["config-files", "unpacked", "half-configured", "half-installed"];
    const name = [...left, "installed", "not-installed"];
    const asked = aptQueries({ ...aptArgs, state: "absent", purge: true, name }, context);
    expect(t.ask(asked.configFiles)).toEqual(successWithOutput(...left));
  });

  test("a package file is installed even if its name does not end in .deb or only_upgrade is set", () => {
    const t = fakeTreeHost({
      "apt-get": 'for file do :; done; case $file in *.deb) cat "$file";; esac',
      "dpkg-deb": "",
    });
    t.put("download", "it\n");
    t.sh("mkdir -p tmp");
    const state = { name: "web", version: "2", installed: "", recommends: false };
    const args = { ...aptArgs, deb: "download", only_upgrade: true };
    const argv = argvOf(planDeb(args, { known: "package", state }, context).steps[0]);
    expect(t.run(argv)).toEqual(successWithOutput("it"));
    expect(argv).not.toContain("--only-upgrade");
  });

  test("reads from the host which virtual packages are provided, which packages are auto-installed and how many .deb files are cached", () => {
    const t = fakeTreeHost({
      "dpkg-query":
        "printf '%s\\n' 'installed;a;all;;mta (= 1), awk:any' 'installed;dpkg;arm64;;' 'config-files;e;all;;gone' 'installed;l;armhf;same;lib' 'installed;v;armhf;foreign;vi'",
      "apt-get": "printf '%s\\n' 'Del a' 'No Del' 'Del b'",
    });
    const ask = (script?: { sh: string }) => t.ask({ sh: script?.sh ?? "", args: [] });
    const asked = aptQueries({ ...aptArgs, name: ["a"], clean: true }, context);
    expect(ask(asked.archives)).toEqual(successWithOutput("0"));
    t.put(
      "var/lib/apt/extended_states",
      "Package: a\nAuto-Installed: 1\n\nPackage: b\nAuto-Installed: 0\n\nPackage: c\nAuto-Installed: 1\n",
    );
    for (const name of ["a.deb", "b.deb", "c.deb", "lock"]) t.put(`var/cache/apt/archives/${name}`, "");
    const old = aptQueries({ ...aptArgs, autoclean: true }, context).archives;
    expect([asked.provided, asked.automatic, asked.archives, old].map(ask)).toEqual([
      successWithOutput("awk", "awk:arm64", "lib:armhf", "mta", "mta:arm64", "vi", "vi:armhf"),
      successWithOutput("a", "c"),
      successWithOutput("3"),
      successWithOutput("2"),
    ]);
    expect(t.calls()).toEqual([
      `dpkg-query|-W|-f=\${db:Status-Status};\${Package};\${Architecture};\${Multi-Arch};\${Provides}\\n`,
      "apt-get|-s|-o|Debug::NoLocking=true|autoclean",
    ]);
  });

  const dpkgDeb = `[ "$1" = -f ] && [ -f "$2" ] && sed -n "s/^$3: //p" "$2"`;
  const control = "Package: web\nVersion: 2\nArchitecture: all\n";
  test.each([
    ["installed 1", control, "name web\nversion 2\ninstalled 1\n"],
    ["installed 2", `${control}Recommends: x\n`, "name web\nversion 2\ninstalled 2\nrecommends\n"],
    ["config-files 2", control, "name web\nversion 2\ninstalled \n"],
    ["", "no package", ""],
  ])(
    "inspecting a .deb file reads its fields and the installed version, and never removes the file (dpkg status: %j)",
    (status, text, stdout) => {
      const t = fakeTreeHost({
        "dpkg-deb": dpkgDeb,
        "dpkg-query": `[ "$1 $3" = '-W web' ] && echo '${status}'`,
      });
      t.put("in/a b.deb", text);
      const { file } = debQueries({ ...aptArgs, deb: "https://example.com/a.deb" }, { ...context, round: 2 });
      expect(t.ask({ sh: file?.sh ?? "", args: ["in/a b.deb"] })).toEqual({ ...silentSuccess, stdout });
      expect("a b.deb" in t.tree("in")).toBe(true);
    },
  );

  test("a .deb file's dependencies are installed first, and then the file itself without recommended packages", () => {
    const t = fakeTreeHost({
      "dpkg-deb": dpkgDeb,
      "apt-get":
        "printf '%s\\n' 'Inst web (2)' 'Inst web:all (2)' 'Inst web-data (1)' 'Inst old [1] (2)' 'Inst lib (1)' 'Conf lib (1)'",
    });
    t.put("a b.deb", control);
    const state = { name: "web", version: "2", installed: "", recommends: true };
    const [step] = planDeb({ ...aptArgs, deb: "a b.deb" }, { known: "package", state }, context).steps;
    expect([step?.why, t.act(step).code]).toEqual(["install web", 0]);
    expect(
      t
        .calls()
        .filter((call) => call.startsWith("apt-get"))
        .map((call) => call.split("|install|")[1]),
    ).toEqual([
      "-s|--no-install-recommends|./a b.deb",
      "-s|--no-remove|web-data|lib",
      "web-data|lib",
      "--no-install-recommends|./a b.deb",
    ]);
  });

  test.skipIf(because(missingProgramsReason("setpriv")))(
    "an unreadable source list is not treated as empty",
    () => {
      const t = fakeTreeHost();
      t.put("etc/apt/sources.list", "open");
      t.put("etc/apt/sources.list.d/closed.list", "closed", 0);
      const asAnybody = process.getuid?.() === 0 ? "setpriv --reuid=4321" : "";
      const { code, stdout } = t.ask({ sh: `${asAnybody} sh -c ${shellQuote(sourcesSh)}`, args: [] });
      expect(code).toBe(8);
      expect(readSources(Buffer.from(stdout))).toEqual([{ path: "/etc/apt/sources.list", text: "open" }]);
    },
  );

  test("all source lists are read, and their old content is restored if the command that follows a change fails", () => {
    const t = fakeTreeHost();
    const names = [
      "etc/apt/sources.list",
      "etc/apt/sources.list.d/a b.list",
      "etc/apt/sources.list.d/c.list",
    ];
    for (const name of [...names, "etc/apt/sources.list.d/d.save"]) t.put(name, "new");
    expect(readSources(Buffer.from(t.ask({ sh: sourcesSh, args: [] }).stdout))).toEqual(
      names.map((name) => ({ path: `/${name}`, text: "new" })),
    );
    const old = names.map((path, index) => ({ path, text: ["one", "%s 'two'\n", ""][index] ?? "" }));
    expect(t.act(restoreOnFailure({ do: "run", why: "", argv: ["sh", "-c", "exit 3"] }, old)).code).toBe(3);
    expect(t.tree("etc/apt/sources.list.d")).toEqual({ "a b.list": "644 %s 'two'\n", "d.save": "644 new" });
  });

  test.each([
    ["ID=ubuntu\nVERSION_CODENAME=noble", "noble\n"],
    ["ID=mint\nID_LIKE='ubuntu debian'\nVERSION_CODENAME=wilma\nUBUNTU_CODENAME=noble", "noble\n"],
    ["ID=notubuntu\nVERSION_CODENAME=other", ""],
  ])("the os-release %j gives the PPA release %j", (release, stdout) => {
    const t = fakeTreeHost();
    t.put("etc/os-release", release);
    const sh = ppaQueries({ repo: "ppa:a/b", validate_certs: true }, context, undefined)?.release.sh ?? "";
    expect(t.ask({ sh, args: [] })).toEqual({ ...silentSuccess, stdout });
  });
});

describe("pip", () => {
  const pip = 'echo "$* $PIP_DISABLE_PIP_VERSION_CHECK"';
  const python = 'case $1$2 in -c*distributions*) echo a==1;; -c*"import pip") ;; *) exit 1;; esac';
  const oldPython = `case $1$2 in -c*distributions*) exit 1;; -c*runpy*) shift 2; ${pip};; esac`;
  const freeze = "list --format=freeze 1";
  test.each<[string, string[], Record<string, string>, number | string[]]>([
    ["no folder", ["", "", "", "none"], {}, 6],
    ["no environment", ["e v", "", "", "."], { "e v/bin/pip": pip }, 5],
    ["a virtualenv without pip", ["e v", "", "", "."], { "e v/bin/activate": "" }, 7],
    [
      "an environment",
      ["e v", "", "", "."],
      { "e v/bin/activate": "", "e v/bin/pip3": pip, "e v/bin/pip": pip, "e v/bin/python": python },
      ["word e v/bin/pip3", "a==1"],
    ],
    [
      "an old virtualenv",
      ["e v", "", "", "."],
      { "e v/bin/activate": "", "e v/bin/pip": pip },
      ["word e v/bin/pip", freeze],
    ],
    ["a pip that is missing", ["", "pip9", "", "."], { "bin/pip": pip }, 7],
    [
      "an explicitly named pip",
      ["", "pip9", "py", "."],
      { "bin/pip9": pip, "bin/py": python },
      ["word pip9", freeze],
    ],
    [
      "the host's Python",
      ["", "", "py", "."],
      { "bin/py": python, "bin/python3": python },
      ["word py", "word -m", "word pip", "a==1"],
    ],
    [
      "the system's Python",
      ["", "", "py", "."],
      { "bin/py": "exit 1", "usr/bin/python3": python, "bin/python3": python },
      ["word /usr/bin/python3", "word -m", "word pip", "a==1"],
    ],
    [
      "an old Python",
      ["", "", "", "."],
      { "bin/python3": oldPython },
      ["word python3", "word -m", "word pip", `pip ${freeze}`],
    ],
    ["two pips", ["", "", "", "."], { "bin/pip3": pip, "bin/pip": pip }, ["word /bin/pip3", freeze]],
    ["one pip", ["", "", "", "."], { "bin/pip": pip }, ["word /bin/pip", freeze]],
    ["nothing", ["", "", "", "."], {}, 7],
  ])(
    "installed packages are listed with the pip that the task selects or the host has, or fail to list without one (case: %s)",
    (_, args, programs, wanted) => {
      const t = fakeTreeHost();
      t.only("");
      for (const [path, sh] of Object.entries(programs)) t.standIn(path, sh);
      const { code, stdout } = t.ask({ sh: listPipPackagesSh(), args });
      expect(code || stdout.trimEnd().split("\n")).toEqual(wanted);
    },
  );

  test.skipIf(because(missingProgramsReason("python3")))(
    "the package listing is sorted and has only the first copy of each package on Python's path",
    () => {
      const t = fakeTreeHost();
      t.standIn("e/bin/python", 'export PYTHONPATH=$T/one:$T/two; real python3 -S "$@"');
      for (const name of ["activate", "pip"]) t.standIn(`e/bin/${name}`, "");
      for (const [folder, name, version] of [
        ["one", "b", 1],
        ["two", "b", 2],
        ["two", "a", 3],
        [".", "c", 4],
      ])
        t.put(`${folder}/${name}-${version}.dist-info/METADATA`, `Name: ${name}\nVersion: ${version}\n`);
      const { stdout } = t.ask({ sh: listPipPackagesSh(), args: ["e", "", "", "."] });
      expect(stdout).toBe("word e/bin/pip\na==3\nb==1\n");
      const needs = { a: "B", b: "gone; extra == 'x'", d: "E_e", "e.e": "gone" };
      for (const [name, need] of Object.entries(needs))
        t.put(`one/${name}-1.dist-info/METADATA`, `Name: ${name}\nVersion: 1\nRequires-Dist: ${need}\n`);
      const told = t.ask({ sh: listPipPackagesSh(), args: ["e", "", "", "."] }).stdout;
      expect(told.match(/^incomplete .*/gm)).toEqual(["incomplete d", "incomplete e-e"]);
    },
  );

  test.each([
    ["py", "virtualenv", "-p py e v"],
    [undefined, "virtualenv", "-p python3 e v"],
    ["py", "py", "-c venv e v"],
  ])(
    "a virtualenv is created with virtualenv, or else with Python's venv (requested Python: %s, available program: %s)",
    (python, maker, words) => {
      const t = fakeTreeHost({ [maker]: 'case $2 in *runpy*) echo "$1 $3 $4";; *) echo "$*";; esac' });
      t.only("");
      const step = createVirtualenvStep({
        path: "e v",
        command: undefined,
        python,
        hostPython: undefined,
        seesSystem: false,
        cwd: "/",
        umask: "77",
      });
      expect(t.run(argvOf("refused" in step ? undefined : step))).toEqual(successWithOutput(words));
    },
  );
});

describe("the script that inspects a git checkout", () => {
  test.skipIf(because(missingProgramsReason("git")))(
    "reports the commit, URL, branches, local changes and the remote's refs",
    () => {
      const t = fakeTreeHost();
      const id = t
        .sh(`git init -q -b main 'r p'; cd 'r p'; echo 1 >f; git add f; git -c user.name=a -c user.email=a@b commit -qm 1; git tag v1; git rev-parse HEAD
      cd ..; git clone -q -o up 'r p' 'c o'; git clone -q --bare -o up 'r p' 'b r'; mkdir empty full; touch full/.a 'c o/untracked'`)
        .trim();
      const look = (folder: string, bare = "") =>
        t.ask({ sh: gitStateSh, args: ["git", folder, "r p", "up", bare, "", ""] });
      const refs = [
        "refs",
        "ref: refs/heads/main\tHEAD",
        `${id}\tHEAD`,
        `${id}\trefs/heads/main`,
        `${id}\trefs/tags/v1`,
      ];
      const known = ["exists", `head ${id}`, expect.stringMatching(/^url .*r p$/) as string];
      const lines = (folder: string, bare = "") => {
        const { stdout, stderr } = look(folder, bare);
        return (stderr + stdout).trimEnd().split("\n");
      };
      // The last column is the commit of an annotated tag.
      const main = `local refs/heads/main ${id} `;
      const fetched = ["remotes/up/HEAD", "remotes/up/main", "tags/v1"].map(
        (ref) => `local refs/${ref} ${id} `,
      );
      expect([look("empty"), look("full")]).toEqual([
        successWithOutput(...refs),
        successWithOutput("occupied", ...refs),
      ]);
      expect(look("empty", "bare")).toEqual(successWithOutput(...refs));
      t.sh(`git -C 'c o' config "url.$T/r p.insteadOf" own:name`);
      expect(t.ask({ sh: gitStateSh, args: ["git", "c o", "own:name", "up", "", "", ""] }).code).toBe(0);
      expect(lines("c o")).toEqual([...known, "branch main", main, ...fetched, ...refs]);
      expect(lines("b r", "bare")).toEqual([
        ...known,
        "branch main",
        main,
        `local refs/tags/v1 ${id} `,
        ...refs,
      ]);
      t.sh("cd 'c o'; git checkout -qb own; echo 2 >f");
      expect(lines("c o")).toEqual([
        ...known,
        "branch own",
        "own-branch",
        main,
        `local refs/heads/own ${id} `,
        ...fetched,
        "dirty",
        ...refs,
      ]);
      t.sh("cd 'c o'; git checkout -qf --detach");
      expect(lines("c o")).toEqual([
        ...known,
        "branch ",
        main,
        `local refs/heads/own ${id} `,
        ...fetched,
        ...refs,
      ]);
    },
  );

  test.each([
    ["-1 sub", "lacks-submodule\n"],
    [" 1 a-b", ""],
  ])("passes SSH options and settings to git, and reads the submodule status %j", (status, told) => {
    const t = fakeTreeHost({
      g: `case $* in '-C c submodule status --recursive') echo '${status}';; ls-remote*) echo "$GIT_TERMINAL_PROMPT,$GIT_SSH_COMMAND,$GIT_CONFIG_PARAMETERS";; esac`,
    });
    t.sh("mkdir -p c/.git; touch c/.gitmodules");
    const look = (git: string) =>
      t.ask({ sh: `GIT_SSH_COMMAND=own; ${gitStateSh}`, args: [git, "c", "r", "o", "", "-i k", "'a=b c'"] });
    expect(look("g").stdout).toBe(`ssh own\nexists\nhead \nurl \nbranch \n${told}refs\n0,own -i k,'a=b c'\n`);
    expect(look("no-git")).toMatchObject({ stderr: "", code: 7 });
  });
});
