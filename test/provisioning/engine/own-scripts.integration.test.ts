/** The scripts that the engine itself sends to hosts, run by sh in a folder that stands for the host. */
import { spawnSync } from "node:child_process";
import { readdirSync, realpathSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { makeFolder } from "../../../src/base/make-folder.ts";
import {
  OwedNotes,
  owedListScript,
  readOwed,
  removeNotes,
} from "../../../src/provisioning/engine/handlers/owed-notes.ts";
import { untilAway } from "../../../src/provisioning/engine/machine/account-changes.ts";
import { actingAsLogin, actingUserOf } from "../../../src/provisioning/engine/machine/acting-user.ts";
import { bulkFrames } from "../../../src/provisioning/engine/machine/bulk-steps.ts";
import { HostRequests } from "../../../src/provisioning/engine/machine/http-from-host.ts";
import type { Machine } from "../../../src/provisioning/engine/machine/machine.ts";
import { networkMountsScript } from "../../../src/provisioning/engine/machine/network-mounts.ts";
import type { Handler } from "../../../src/provisioning/engine/state/handler-types.ts";
import type { HostPoint } from "../../../src/provisioning/engine/state/hosts-at-statement.ts";
import type { HttpRequest } from "../../../src/provisioning/host/question.ts";
import type { Frame, Session } from "../../../src/provisioning/transport/session.ts";
import { inNewFolders, runText } from "../../support/run-playbook.ts";
import { LoggingHosts } from "./logging-hosts.ts";
import { play } from "./short-plays.ts";

let root = "";
inNewFolders((made) => {
  root = realpathSync(made);
});

function put(files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    makeFolder(dirname(join(root, name)));
    writeFileSync(join(root, name), text, { mode: 0o755 });
  }
}
const program = (name: string, body: string) => put({ [`bin/${name}`]: `#!/bin/sh\n${body}\n` });

/** The host's own folders are looked for below `root`. */
function sh(script: string, env: Record<string, string> = {}) {
  const moved = script.replaceAll(/(?<=[\s=<])\/(?=var\/lib\/provision|etc\/|proc\/)/g, `${root}/`);
  const all = { PATH: `${root}/bin:/usr/bin:/bin`, HOME: `${root}/my home`, ...env };
  return spawnSync("sh", ["-c", `umask 077\n${moved}`], { cwd: root, env: all, encoding: "utf8" });
}

describe("notes of owed handlers", () => {
  const names = ["it's 100%s \\n", "other"];
  const machine = {
    run: async (_: unknown, [frame]: Frame[]) => sh(frame?.script ?? ""),
  } as unknown as Machine;
  function write(env: Record<string, string> = {}) {
    const point = { play: { playbookFile: "/web/site.yml" }, host: { writtenNotes: new Map() } } as HostPoint;
    const handlers = names.map((name) => ({ kind: "block", name }) as Handler);
    const [frame] = new OwedNotes(point, machine, actingAsLogin).framesFor(handlers);
    return { status: sh(frame?.script ?? "", env).status, keys: [...point.host.writtenNotes.keys()] };
  }
  const listed = (env: Record<string, string> = {}) =>
    readOwed(Buffer.from(sh(owedListScript, env).stdout))
      .map(({ handler }) => handler)
      .sort();

  test.each([
    [0, "var/lib/provision/owed", 0o644],
    [1000, "my home/.local/state/provision/owed", 0o600],
  ])("of user %i are written to %s, listed and removed", async (uid, folder, mode) => {
    program("id", `[ "$*" = -u ] && echo ${uid}`);
    const { status, keys } = write();
    const modes = keys.map((key) => statSync(join(root, folder, key)).mode & 0o777);
    expect([status, modes, listed()]).toEqual([0, [mode, mode], names]);
    await removeNotes(machine, actingAsLogin, ["gone", ...keys.slice(0, 1)]);
    expect(listed()).toEqual(["other"]);
  });

  test("lie below XDG_STATE_HOME where it is set, and one that cannot be written is a failure", () => {
    program("id", "echo 1000");
    const env = { XDG_STATE_HOME: `${root}/state` };
    const { keys } = write(env);
    expect([readdirSync(`${root}/state/provision/owed`).length, listed(env)]).toEqual([2, names]);
    put({ [`taken/provision/owed/${keys[0]}/x`]: "", file: "" });
    expect(["taken", "file"].map((name) => write({ XDG_STATE_HOME: `${root}/${name}` }).status)).toEqual([
      1, 1,
    ]);
  });
});

test.each([
  ["nobody", 0],
  ["a b", 20],
])("the wait for users, of whom %s has a process, sleeps %i times", (busy, sleeps) => {
  const find = `find() { [ "$*" != "/proc -maxdepth 1 -user ${busy}" ] || echo /proc/7; }`;
  const { stdout } = sh(`${find}; sleep() { echo "$1"; }; ${untilAway(["a b", "ann"])}`);
  expect(stdout).toBe("0.1\n".repeat(sleeps));
});

test("network mounts are told by their kind, with the blanks in their names", () => {
  const far = "nfs nfs4 cifs smb3 ceph glusterfs fuse.sshfs 9p lustre afs gfs2 ocfs2 virtiofs beegfs".split(
    " ",
  );
  put({
    "proc/mounts": [...far, "ext4", "fusectl", "tmpfs"]
      .map((kind) => `dev /my\\040${kind} ${kind} rw 0 0\n`)
      .join(""),
  });
  expect(sh(networkMountsScript).stdout).toBe(far.map((kind) => `mount /my ${kind}\n`).join(""));
});

test("a machine whose machine-id is empty is told by its kernel and its mounts", async () => {
  const hosts = new LoggingHosts();
  await runText({ playbook: play("tasks: []"), inventory: "a\n", openSession: hosts.openSession });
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
])("items in the folders %j that look at %j are guarded with the code %i", (folders, noLinks, code) => {
  put({ "real/file": "" });
  symlinkSync("real", join(root, "link"));
  symlinkSync("none", join(root, "broken"));
  const below = (names: string[]) => names.map((name) => join(root, name));
  const item = {
    index: 0,
    delivery: { by: "nothing" },
    steps: [],
    questions: [],
    answers: [],
    after: [],
  } as const;
  const bulk = { items: [item], guarded: { folders: below(folders), noLinks: below(noLinks) } };
  const [guard] = bulkFrames(bulk, { stepTimeoutMs: 1, withEnvironment: String }).frames;
  expect(sh(guard?.script ?? "").status).toBe(code);
});

test.each([
  [["my ca", "etc/ssl/certs/ca-certificates.crt"]],
  [["etc/ssl/certs/ca-certificates.crt", "etc/pki/tls/certs/ca-bundle.crt"]],
  [["etc/pki/tls/certs/ca-bundle.crt"]],
])("a request has the host's proxies, and of the authorities %j the first", async (bundles) => {
  put(Object.fromEntries(bundles.map((name) => [name, name])));
  const proxies = { http_proxy: "http://p/?a=b", HTTPS_PROXY: "s", no_proxy: "" };
  const requests = new HostRequests(async (script) =>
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
