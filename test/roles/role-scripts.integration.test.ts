/** Role shell scripts that normally need a full host, run on this machine. */
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { createServer as createTlsServer } from "node:tls";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { runProgram } from "../../src/base/process/run-program.ts";
import { TestCa } from "../support/certificates.ts";
import { useTemporaryDirectories } from "../support/run-playbook.ts";

const roles = join(import.meta.dirname, "../../roles");
let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

test("CA rotation takes three steps, and a host that missed a step is detected", () => {
  const authority = new TestCa();
  onTestFinished(() => authority.remove());
  const hosts = [{ role: "master" } as const, { role: "slave" } as const].map((host) => {
    const of = authority.certify(host);
    writeFileSync(join(of, "read-by-zookeeper"), "");
    return { host, of };
  });
  const follow = (): void => {
    for (const { host, of } of hosts) {
      authority.follow(of, host);
      const sums = execFileSync("sha256sum", ["ca.pem", "masters.pem", "host.pem"], { cwd: of });
      if (host.role === "master") writeFileSync(join(of, "read-by-zookeeper"), sums);
    }
  };
  const parts = [authority.look()];
  const followed = (): readonly boolean[] =>
    hosts.map(({ host, of }) => authority.isFollowedIn(of, host, parts.at(-1)?.[2] ?? ""));
  follow();
  expect(followed()).toEqual([true, true]);
  for (const _step of ["the next one is trusted", "it signs", "the last one goes"]) {
    authority.turn();
    parts.push(authority.look());
    expect(followed()).toEqual([false, false]);
    follow();
    expect(followed()).toEqual([true, true]);
  }
  expect(parts.map(([, count]) => count)).toEqual(["3", "6", "5", "3"]);
  const [first, trusted, signs, alone] = parts.map(([since]) => since);
  expect([trusted, alone]).toEqual([first, signs]);
  expect(Number(signs)).toBeGreaterThan(Number(first));
  expect(parts.map((said) => said.length)).toEqual([3, 3, 3, 3]);

  const [master] = hosts;
  writeFileSync(join(master?.of ?? "", "masters.pem"), "");
  // ZooKeeper keeps using the certificates that it has already read.
  expect(followed()).toEqual([false, true]);
}, 240_000);

test("a CA file whose key does not match its certificate counts as the oldest CA, and never as a match for another master's file", () => {
  const authority = new TestCa();
  onTestFinished(() => authority.remove());
  const [, , good] = authority.look();
  execFileSync("sed", ["-i", "3s/^./!/", join(authority.folder, "authority.pem")]);
  const [[since, , one], [, , other]] = [authority.look(), authority.look()];
  expect([since, new Set([good, one, other]).size]).toEqual(["0", 3]);
});

/** Returns the backup unit's command, unescaped as systemd does. */
const unitCommand = (): string => {
  const unit = readFileSync(join(roles, "backup/templates/provision-backup.service.hbs"), "utf8");
  const [, command = ""] = /^ExecStart=\/bin\/sh -ec '(.*)'$/m.exec(unit) ?? [];
  return command
    .replaceAll("$$", "$")
    .replaceAll("%%", "%")
    .replaceAll("{{scheduler_runtime_home}}", folder)
    .replaceAll("{{backup_kept}}", "2");
};

test("the newest backups are kept, and a failed backup leaves no .backup file", () => {
  const [bin, saved] = [join(folder, "bin"), join(folder, "saved")];
  for (const each of [bin, saved]) mkdirSync(each);
  const program = (text: string): void => writeFileSync(join(bin, "cluster-backup"), text, { mode: 0o755 });
  const run = (): number | null => spawnSync("/bin/sh", ["-ec", unitCommand()], { cwd: saved }).status;
  for (const [n, name] of ["b.backup", "a.backup", "other"].entries()) {
    writeFileSync(join(saved, name), "");
    utimesSync(join(saved, name), n + 1, n + 1);
  }
  program("#!/bin/sh\necho all\n");
  expect(run()).toBe(0);
  const [made = "", ...others] = readdirSync(saved);
  expect(others).toEqual(["a.backup", "other"]);
  expect(made).toMatch(/^\d{4}-\d\d-\d\d-\d{6}\.backup$/);
  expect(readFileSync(join(saved, made), "utf8")).toBe("all\n");
  program("#!/bin/sh\necho half\nexit 1\n");
  expect(run()).toBe(1);
  expect(readdirSync(saved).filter((name) => name.endsWith(".backup"))).toEqual([made, "a.backup"]);
});

test("a ZooKeeper server's mode is queried at the address in zoo.cfg", async () => {
  const heard: string[] = [];
  const server = createServer((socket) => {
    socket.on("data", (data) => {
      heard.push(String(data));
      socket.end("Zookeeper version: 3\nMode: follower\nNode count: 5\n");
    });
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const config = (text: string): void => writeFileSync(join(folder, "zoo.cfg"), text);
  const { zookeeper_status_command: command } = parse(
    readFileSync(join(roles, "zookeeper/vars/main/status.yml"), "utf8"),
  );
  const ask = (): Promise<string> =>
    runProgram("sh", ["-c", command[2].replaceAll("/etc/zookeeper/conf", folder), "sh", "none.pem"]);
  config(`tickTime=2000\nclientPortAddress=127.0.0.1\nclientPort=${port}\n`);
  expect(await ask()).toBe("Mode: follower\n");
  expect(heard).toEqual(["srvr\n"]);
  config(`clientPortAddress=127.0.0.1\nclientPort=1\nserver.1=m1:2888:3888\nserver.2=m2:2888:3888\n`);
  const output = expect.stringContaining("must run and reach each other: m1:2888:3888 m2:2888:3888");
  await expect(ask()).rejects.toMatchObject({ output });
});

test("the ZooKeeper restart handler detects a server that presents an expired certificate, and only such a server", async () => {
  const authority = new TestCa();
  onTestFinished(() => authority.remove());
  const [{ block }] = parse(readFileSync(join(roles, "zookeeper/handlers/main.yml"), "utf8"));
  const [asks] = block;
  const { zookeeper_has_expired } = parse(
    readFileSync(join(roles, "zookeeper/vars/main/ensemble.yml"), "utf8"),
  );
  const [, sign = ""] = /is search\('(.+?)'\)/.exec(zookeeper_has_expired) ?? [];
  const isExpired = async (days: number | undefined): Promise<boolean> => {
    const pem = days && readFileSync(join(authority.certify({ role: "master", days }), "host.pem"));
    const server = pem
      ? createTlsServer({ key: pem, cert: pem, requestCert: true })
      : createServer((socket) => socket.destroy());
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    const script = String(asks.shell).replace(/\{\{.*\}\}/, String((server.address() as AddressInfo).port));
    return (await promisify(execFile)("sh", ["-c", `${script}; true`])).stdout.includes(sign);
  };
  expect([await isExpired(-1), await isExpired(1), await isExpired(undefined)]).toEqual([true, false, false]);
});

test("a mesos_ip that does not belong to the host is rejected", () => {
  const tasks = parse(readFileSync(join(roles, "mesos-common/tasks/check-ip.yml"), "utf8"));
  const { command } = tasks.find(
    ({ name }: { name?: string }) => name === "Check that mesos_ip belongs to the host",
  );
  const ask = (ip: string) => spawnSync("sh", ["-c", command.argv[2], ip], { encoding: "utf8" });
  expect(ask("127.0.1.1").status).toBe(0);
  expect(ask("198.51.100.7")).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("mesos_ip is 198.51.100.7"),
  });
});

test("changing ZooKeeper's data directory is rejected until the data is moved with the suggested command", () => {
  const tasks = parse(readFileSync(join(roles, "zookeeper/tasks/main.yml"), "utf8"));
  const { command } = tasks.find(({ name }: { name: string }) =>
    name.startsWith("Check that no data remains"),
  );
  const [before, now] = [join(folder, "before"), join(folder, "new one")];
  const ask = () => spawnSync("sh", ["-c", command.argv[2], before, now], { encoding: "utf8" });
  mkdirSync(join(before, "version-2"), { recursive: true });
  expect(ask().status).toBe(0);
  writeFileSync(join(before, "version-2/log.1"), "apps");
  const { status, stderr } = ask();
  expect(status).toBe(1);
  execFileSync("sh", ["-c", stderr.split("systemctl stop zookeeper && ")[1] ?? "false"]);
  expect(ask().status).toBe(0);
  expect(readFileSync(join(now, "version-2/log.1"), "utf8")).toBe("apps");
  mkdirSync(join(before, "version-2"));
  writeFileSync(join(before, "version-2/log.1"), "apps, and later ones");
  expect(ask().status).toBe(1);
});

test("starting ZooKeeper removes a transaction log that has no header, even if the data directory is a symlink", () => {
  const unit = readFileSync(join(roles, "zookeeper/templates/zookeeper.service.hbs"), "utf8");
  const [, command = ""] = /^ExecStartPre=-(.*)$/m.exec(unit) ?? [];
  const logs = join(folder, "moved/version-2");
  mkdirSync(logs, { recursive: true });
  writeFileSync(join(logs, "log.1"), "x".repeat(16));
  writeFileSync(join(logs, "log.2"), "");
  symlinkSync("moved", join(folder, "link"));
  execFileSync("sh", ["-c", command.replace("{{zookeeper_data_dir}}", "link")], { cwd: folder });
  expect(readdirSync(logs)).toEqual(["log.1"]);
});

test("a daemon that has restarted or is inactive fails the check that daemons keep running", () => {
  const tasks = parse(readFileSync(join(roles, "scheduler-runtime/tasks/stay.yml"), "utf8"));
  const script = String(
    tasks.find(({ name }: { name: string }) => name === "Check that the daemons keep running").shell,
  )
    .replace(/^sleep .*$/m, "")
    .replace(/\{\{.*\}\}/, "mesos-master marathon");
  writeFileSync(
    join(folder, "systemctl"),
    `#!/bin/sh\ncase "$*" in show*marathon) echo $RESTARTS;; show*) echo 0;; *is-active*marathon) exit $GONE;; esac\n`,
    { mode: 0o755 },
  );
  const stay = (RESTARTS: string, GONE: string) =>
    spawnSync("sh", ["-c", script], {
      env: { ...process.env, PATH: `${folder}:${process.env["PATH"]}`, RESTARTS, GONE },
      encoding: "utf8",
    });
  expect(stay("0", "0")).toMatchObject({ status: 0, stderr: "" });
  expect(stay("2", "0")).toMatchObject({ status: 1, stderr: "marathon is in a crash loop\n" });
  expect(stay("0", "3").status).toBe(1);
});

/** Runs the script of a task file of the base role with a fake systemd program. */
function runWithFakeProgram(file: string, program: string, standIn: string, ...args: string[]) {
  const [{ command }] = parse(readFileSync(join(roles, "base/tasks", file), "utf8"));
  writeFileSync(join(folder, program), `#!/bin/sh\n${standIn}\n`, { mode: 0o755 });
  const env = { ...process.env, PATH: `${folder}:${process.env["PATH"]}` };
  return spawnSync("sh", ["-c", command.argv[2], ...args], { env, cwd: folder, encoding: "utf8" });
}

test("the port check passes only if the daemon itself listens, and fails early on a crash loop", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const port = String((server.address() as AddressInfo).port);
  const waited = (pid: number) => {
    const systemctl = `[ $3 = MainPID ] && echo $3=${pid} || echo $3=$(echo >>starts; wc -l <starts)`;
    return runWithFakeProgram("listens.yml", "systemctl", systemctl, "marathon", port);
  };
  expect(waited(process.pid)).toMatchObject({ status: 0, stderr: "" });
  expect(waited(process.ppid)).toMatchObject({ status: 1, stderr: "marathon is in a crash loop\n" });
});

test("a failed daemon's last log lines include systemd's reason, even after many lines about leftover processes", () => {
  const reason = "mesos-slave.service: Main process exited, code=exited, status=203/EXEC";
  const journalctl = `case "$*" in *"-u mesos-slave") echo '${reason}';; esac
    seq -f 'mesos-slave.service: Unit process %g (sh) remains running after unit stopped.' 50`;
  const { status, stderr } = runWithFakeProgram(
    "why-not.yml",
    "journalctl",
    journalctl,
    "mesos-slave",
    "advice",
  );
  expect([status, stderr]).toEqual([1, `${reason}\nadvice\n`]);
});
