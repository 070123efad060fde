/** Runs the scripts that the engine itself sends to hosts, with sh, in a directory that acts as the host. */
import { statSync } from "node:fs";
import { beforeEach, describe, expect, test } from "vitest";
import {
  listMarkersScript,
  PendingHandlerMarkerWriter,
  parseMarkerList,
  removeMarkerFiles,
} from "../../../src/provisioning/engine/handlers/marker-files.ts";
import { waitForNoProcessesSh } from "../../../src/provisioning/engine/machine/account-changes.ts";
import { actingAsLogin, actingUserOf } from "../../../src/provisioning/engine/machine/acting-user.ts";
import { compileLoopItemBatch } from "../../../src/provisioning/engine/machine/bulk-steps.ts";
import { HostHttpClient } from "../../../src/provisioning/engine/machine/http-from-host.ts";
import type { Machine } from "../../../src/provisioning/engine/machine/machine.ts";
import { networkMountsScript, readMounts } from "../../../src/provisioning/engine/machine/network-mounts.ts";
import type { Handler } from "../../../src/provisioning/engine/state/handler-types.ts";
import type { HostAtStatement } from "../../../src/provisioning/engine/state/play-position.ts";
import type { HttpRequest } from "../../../src/provisioning/host-scripts/query.ts";
import { namedLines } from "../../../src/provisioning/module-kit/query-output.ts";
import type { Frame, Session } from "../../../src/provisioning/transport/session.ts";
import { createFakeHost, type FakeHost, type Texts } from "../../support/fake-host.ts";
import { runPlaybookText } from "../../support/run-playbook.ts";
import { LoggingHosts } from "./logging-hosts.ts";
import { play } from "./one-line-plays.ts";

let host: FakeHost;
beforeEach(() => {
  host = createFakeHost({ tools: "awk cat chmod env grep head id ls mkdir mv readlink rm sed stat tr" });
  host.env["HOME"] = host.at("my home");
});

function put(files: Texts): void {
  for (const [name, text] of Object.entries(files)) host.put(name, text);
}

function sh(script: string, env: Texts = {}) {
  const settings = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  return host.run(["env", ...settings, "sh", "-c", `umask 077\n${script}`]);
}

describe("marker files of pending handlers", () => {
  const names = ["it's 100%s \\n", "other"];
  const machine = {
    run: async (_: unknown, [frame]: Frame[]) => sh(frame?.script ?? ""),
  } as unknown as Machine;
  function write(env: Record<string, string> = {}) {
    const around = { chain: [], roles: [], includeParams: [] };
    const run = {
      request: { playbooks: [] },
      inventory: { hosts: new Map(), sources: [] },
      machines: { planOf: () => ({ name: "a" }) },
    };
    const play = { playbookFile: "/web/site.yml", handlers: [], around, run };
    const point = {
      play,
      host: { name: "a", writtenNotes: new Map(), knownNotes: new Set() },
    } as unknown as HostAtStatement;
    const handlers = names.map((name) => ({ kind: "block", name }) as Handler);
    const [frame] = new PendingHandlerMarkerWriter(point, machine, actingAsLogin).framesFor(handlers);
    return { status: sh(frame?.script ?? "", env).code, keys: [...point.host.writtenNotes.keys()] };
  }
  const listed = (env: Record<string, string> = {}) =>
    parseMarkerList(Buffer.from(sh(listMarkersScript, env).stdout))
      .map(({ handler }) => handler)
      .sort();

  test.each([
    [0, "var/lib/provision/owed", 0o644],
    [1000, "my home/.local/state/provision/owed", 0o600],
  ])(
    "marker files of the user with uid %i are written to %s, and can be listed and removed",
    async (uid, folder, mode) => {
      host.standIn("id", `[ "$*" = -u ] && echo ${uid}`);
      const { status, keys } = write();
      const modes = keys.map((key) => statSync(host.at(`${folder}/${key}`)).mode & 0o777);
      expect([status, modes, listed()]).toEqual([0, [mode, mode], names]);
      await removeMarkerFiles(machine, actingAsLogin, ["gone", ...keys.slice(0, 1)]);
      expect(listed()).toEqual(["other"]);
    },
  );

  test("go under XDG_STATE_HOME if it is set, and the script fails if it cannot write one", () => {
    host.standIn("id", "echo 1000");
    const env = { XDG_STATE_HOME: host.at("state") };
    const { keys } = write(env);
    expect([host.list("state/provision/owed").length, listed(env)]).toEqual([2, names]);
    put({ [`taken/provision/owed/${keys[0]}/x`]: "", file: "" });
    expect(["taken", "file"].map((name) => write({ XDG_STATE_HOME: host.at(name) }).status)).toEqual([1, 1]);
  });
});

test.each([
  ["nobody", 0],
  ["a b", 20],
])(
  "waiting for a user's processes to exit ignores other users' processes (process owner: '%s'; polls: %i)",
  (busy, sleeps) => {
    const find = `find() { [ "$*" != "/proc -maxdepth 1 -user ${busy}" ] || echo /proc/7; }`;
    const { stdout } = sh(`${find}; sleep() { echo "$1"; }; ${waitForNoProcessesSh(["a b", "ann"], "any")}`);
    expect(stdout).toBe("0.1\n".repeat(sleeps));
  },
);

test.each([
  ["java", 0],
  ["sh -s provision", 20],
])(
  "the wait for Provision's shells to exit ignores other processes: with %j running, it sleeps %i times",
  (words, sleeps) => {
    put({ "proc/7/cmdline": words.replaceAll(" ", "\0") });
    const find = `find() { echo ${host.at("proc/7")}; }`;
    const { stdout } = sh(`${find}; sleep() { echo "$1"; }; ${waitForNoProcessesSh(["ann"], "ours")}`);
    expect(stdout).toBe("0.1\n".repeat(sleeps));
  },
);

const mounts = () => readMounts(namedLines({ stdout: Buffer.from(sh(networkMountsScript).stdout) }));

test("network mounts are detected by file system type, including mount points with spaces", () => {
  const far = "nfs nfs4 cifs smb3 ceph glusterfs fuse.sshfs 9p lustre afs gfs2 ocfs2 virtiofs beegfs".split(
    " ",
  );
  put({
    "proc/mounts": [...far, "ext4", "fusectl", "tmpfs"]
      .map((kind) => `dev /my\\040${kind} ${kind} rw 0 0\n`)
      .join(""),
  });
  expect(mounts()).toEqual({ networkMounts: far.map((kind) => `/my ${kind}`), volumes: [] });
});

test("a disk counts as a volume only in a container, and the runtime's own mounts never do", () => {
  const own = ["/ overlay", "/boot ext4", "/boot/efi autofs"];
  const lines = [...own, "/data zfs", "/shared tmpfs", "/vagrant vboxsf"];
  put({ "proc/mounts": lines.map((line) => `dev ${line} rw 0 0\n`).join("") });
  expect(mounts().volumes).toEqual(["/vagrant"]);
  put({ ".dockerenv": "" });
  expect(mounts().volumes).toEqual(["/data", "/shared", "/vagrant"]);
});

test("a machine with an empty machine-id is identified by its boot id and mount namespace", async () => {
  const hosts = new LoggingHosts();
  await runPlaybookText({ playbook: play("tasks: []"), inventory: "a\n", openSession: hosts.openSession });
  const script = hosts.scripts.find((each) => each.startsWith("printf 'name ")) ?? "";
  put({ "proc/sys/kernel/random/boot_id": "boot\n", "proc/mounts": "" });
  const said = (id: string) => {
    put({ "etc/machine-id": id });
    return sh(`uname() { echo "uname $*"; }; readlink() { echo "\${1#*/proc/}"; }\n${script}`).stdout;
  };
  expect([said("id\n"), said("")]).toEqual(["name uname -n\n", "name uname -n\nkernel boot self/ns/mnt\n"]);
});

test.each([
  [["real", "real/new/deep"], ["real/file", "none"], 0],
  [["real"], ["real/file", "link"], 1],
  [["link", "real"], [], 1],
  [["link/new", "real"], [], 1],
  [["broken/new", "real"], [], 1],
])(
  "a loop's items are not run as one script if their paths involve a symlink (directories: %j; files: %j; check's exit code: %i)",
  (folders, noLinks, code) => {
    put({ "real/file": "", link: "-> real", broken: "-> none" });
    const below = (names: string[]) => names.map(host.at);
    const item = {
      index: 0,
      delivery: { by: "nothing" },
      steps: [],
      queries: [],
      answers: [],
      after: [],
    } as const;
    const bulk = { items: [item], guarded: { folders: below(folders), noLinks: below(noLinks) } };
    const [guard] = compileLoopItemBatch(bulk, { stepTimeoutMs: 1, withEnvironment: String }).frames;
    expect(sh(guard?.script ?? "").code).toBe(code);
  },
);

test.each([
  [["my ca", "etc/ssl/certs/ca-certificates.crt"]],
  [["etc/ssl/certs/ca-certificates.crt", "etc/pki/tls/certs/ca-bundle.crt"]],
  [["etc/pki/tls/certs/ca-bundle.crt"]],
])("an HTTP request uses the host's proxies and the first of the CA bundles %j", async (bundles) => {
  put(Object.fromEntries(bundles.map((name) => [name, name])));
  const proxies = { http_proxy: "http://p/?a=b", HTTPS_PROXY: "s", no_proxy: "" };
  const requests = new HostHttpClient(async (script) =>
    Buffer.from(sh(script, { ...proxies, OTHER: "a_proxy=1", a_proxy_b: "1" }).stdout),
  );
  const asked: unknown[] = [];
  const http = async ({ tls }: HttpRequest, env: object) => {
    asked.push([tls?.ca?.toString(), env]);
    return { failedBy: "trust" };
  };
  const own = { SSL_CERT_FILE: "my ca" };
  const request = { url: "https://inside/", useProxy: true } as HttpRequest;
  await requests.send({ http } as unknown as Session, request, actingUserOf(null, own));
  expect(asked.at(-1)).toEqual([bundles[0], { ...proxies, ...own }]);
});

test.each<[Record<string, string>, Record<string, string>]>([
  [{ SSL_CERT_FILE: "my cas/0123abcd.0" }, {}],
  [{ SSL_CERT_DIR: "my cas" }, {}],
  [{ SSL_CERT_DIR: "none" }, { SSL_CERT_DIR: "none:my cas" }],
])(
  "an HTTP request trusts the CAs set by the login environment %j and the task environment %j",
  async (login, own) => {
    put({ "my cas/0123abcd.0": "hashed", "my cas/other.pem": "loose" });
    const requests = new HostHttpClient(async (script) => Buffer.from(sh(script, login).stdout));
    const http = async ({ tls }: HttpRequest) => ({ failedBy: "trust", reason: tls?.ca?.toString().trim() });
    const request = { url: "https://inside/" } as HttpRequest;
    const answer = await requests.send({ http } as unknown as Session, request, actingUserOf(null, own));
    expect(answer.reason).toBe("hashed");
  },
);
