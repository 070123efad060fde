/** Builds a cluster from bare hosts and runs apps on it. This is the cluster test that `npm test` runs. */
import { readFile, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, test, vi } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { fetchText, fetchUntil } from "../../src/cluster/rehearsal/fetch-text.ts";
import type { EngineEvent } from "../../src/provisioning/engine/api/events.ts";
import { limits } from "../../src/provisioning/engine/api/run-limits.ts";
import { tryConnect, tryConnectScript } from "../support/closed-ports.ts";
import { type CliResult, changesOf, eventsOf, provision } from "../support/provision.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { diagnosisOf } from "./faults.ts";
import {
  address,
  appTimeoutMs,
  createWww,
  folder,
  hosts,
  internalPorts,
  inventoryArgs,
  loadHelloImage,
  marathon,
  masters,
  openTunnels,
  probeInternalPorts,
  provisionTimeoutMs,
  refused,
  running,
  settling,
  siteRun,
  slaves,
  sshOutputLines,
  timed,
  tunnels,
  useFiveHosts,
  zooKeeperStatusFrom,
} from "./five-hosts.ts";

let files: Server;

useFiveHosts("test");
afterAll(() => void files?.close());

describe("a five-host cluster provisioned from one inventory", { concurrent: false }, () => {
  skipAfterFailure();

  test("the first run turns bare hosts into a cluster", async () => {
    const ran = await timed("first run on 5 hosts", () => siteRun());
    expect(ran.code, `${ran.stderr}\n${ran.stdout.slice(-4000)}`).toBe(0);
    expect(ran.stdout).toContain("The cluster is ready.");
    expect(ran.stdout).toContain(`Ingress: ${masters.map((name) => `http://${address(name)}`).join(" ")}`);
  });

  test("a second run changes nothing on any host", async () => {
    const ran = await timed("second run on 5 hosts", () => siteRun());
    expect(ran.code, ran.stderr).toBe(0);
    expect(changesOf(ran)).toEqual([]);
    const recap = eventsOf(ran).find(({ type }) => type === "run-end")?.recap ?? [];
    expect(recap.map(({ host, changed, failed }) => `${host} ${changed} ${failed}`).sort()).toEqual(
      [...masters, ...slaves].map((name) => `${name} 0 0`),
    );

    // Running a step on a host discards that host's prefetched results and facts, so tasks that only check something
    // should use `read_only`.
    const events = eventsOf(ran) as readonly EngineEvent[];
    const acted = new Set(
      events.flatMap((event) => (event.type === "task-host" && event.steps.length > 0 ? event.id : [])),
    );
    expect(
      events.flatMap((event) => (event.type === "task-start" && acted.has(event.id) ? event.task : [])),
    ).toEqual(["Point the host and new containers at the DNS server", "Check that the ingress answers"]);
    const end = events.find((event) => event.type === "run-end");
    // Prefetched results expire, so a slow machine needs more messages.
    const refreshes = 3 * Math.floor((end?.elapsedMs ?? 0) / limits.volatileAnswerAgeMs);
    for (const { host, roundTrips } of end?.recap ?? [])
      expect(roundTrips, host).toBeLessThanOrEqual((masters.includes(host) ? 40 : 32) + refreshes);
  });

  test("check mode predicts no change and has no uncertain result", async () => {
    const ran = await siteRun("--check");
    expect(ran.code, ran.stderr).toBe(0);
    expect(eventsOf(ran).filter(({ status }) => status === "unsure" || status === "would-change")).toEqual(
      [],
    );
  });

  test("config files and services are where the upstream packages put them", async () => {
    const onMaster = await sshOutputLines(
      "master2",
      "sudo cat /etc/mesos/zk /etc/mesos-master/quorum /etc/zookeeper/conf/myid",
    );
    expect(onMaster).toEqual(["zk://master1:2181,master2:2181,master3:2181/mesos", "2", "2"]);
    const units = "zookeeper mesos-master marathon haproxy haproxy-bridge";
    expect(await sshOutputLines("master2", `systemctl is-enabled ${units}`)).toEqual(
      Array(5).fill("enabled"),
    );
    expect(
      await sshOutputLines("slave1", "cat /etc/mesos/zk; systemctl is-active docker mesos-slave haproxy"),
    ).toEqual(["zk://master1:2181,master2:2181,master3:2181/mesos", "active", "active", "active"]);
    expect(
      await sshOutputLines("slave1", "sudo ls -A /opt/provision | wc -l; ls -A ~ /tmp | grep -c provision"),
    ).toEqual(["2", "0"]);
  });

  test("a playbook loads the app's image onto the agents", loadHelloImage);

  test("HAProxy routes by the first label of the Host header to several instances of an app in the old Deimos format", async () => {
    await openTunnels();
    await createWww();
    await timed("POST to the first answer through HAProxy", () =>
      fetchUntil(
        {
          url: `http://${address("master1")}/`,
          host: "www.example.com",
          withinMs: appTimeoutMs,
          what: "www answers",
        },
        ({ status }) => status === 200,
      ),
    );
    await running("www", 4);
    const seen = await seenUntil(2, `http://${address("master2")}/`);
    expect(seen.size).toBeGreaterThanOrEqual(2);
    const other = await fetchText({ url: `http://${address("master1")}/`, host: "wwwshop.example.com" });
    expect(other.status).not.toBe(200);
  });

  test("a service port responds on every host, and PATCH scales the app", async () => {
    const app = `{"id":"hello-docker","cpus":0.1,"mem":64.0,"instances":1,"container":{"type":"DOCKER","docker":{"image":"provision/hello","network":"BRIDGE","portMappings":[{"containerPort":3000,"hostPort":0,"servicePort":9000,"protocol":"tcp"}]}}}`;
    const posted = await marathon("/v2/apps", { json: JSON.parse(app) });
    expect(posted.status, posted.body).toBe(201);
    for (const node of [...masters, ...slaves]) {
      await fetchUntil(
        { url: `http://${address(node)}:9000/`, withinMs: appTimeoutMs, what: `port 9000 of ${node}` },
        ({ status }) => status === 200,
      );
    }
    // The app stays locked until the last proxy has reported to Marathon.
    await expect
      .poll(async () => (await marathon("/v2/apps/hello-docker")).body, settling)
      .toContain('"deployments":[]');
    const patched = await marathon("/v2/apps/hello-docker", { method: "PATCH", json: { instances: 3 } });
    expect(patched.status, patched.body).toBe(200);
    await running("hello-docker", 3);
  });

  test("an app container reaches service ports at $HOST, and its DNS queries are forwarded to the rehearsal's resolver", async () => {
    const [task] = await running("hello-docker", 3);
    const script =
      "/bin/busybox wget -qO /dev/null http://$HOST:9000/ && /bin/busybox grep ^nameserver /etc/resolv.conf";
    const container = "$(sudo docker ps -q | head -n 1)";
    expect(
      await sshOutputLines(task.host, `sudo docker exec ${container} /bin/busybox sh -c '${script}'`),
    ).toEqual(["nameserver 198.18.240.1"]);
    expect(await sshOutputLines(task.host, "cat /run/provision-dns/upstream.conf")).toEqual([
      `nameserver ${address("master1").replace(/\d+$/, "2")}`,
    ]);
  });

  test("an app's archive is fetched, unpacked and run, with one instance per host", async () => {
    await writeFile(
      join(folder, "serve"),
      '#!/bin/sh\nmkdir -p www\necho "$(hostname) $SECRET" > www/index.html\nexec busybox httpd -f -p "$2" -h www\n',
      { mode: 0o755 },
    );
    await runProgram("tar", ["-C", folder, "-czf", join(folder, "serve.tar.gz"), "serve"]);
    const archive = await readFile(join(folder, "serve.tar.gz"));
    files = createServer((_, response) => response.end(archive));
    const gateway = address("master1").replace(/\d+$/, "1");
    const port = await new Promise<number>((resolve) => {
      files.listen(0, gateway, () => {
        const bound = files.address();
        resolve(typeof bound === "object" && bound !== null ? bound.port : 0);
      });
    });
    const app = `{"id":"play","cmd":"exec ./serve --port $PORT","uris":["http://${gateway}:${port}/serve.tar.gz"],"env":{"SECRET":"x"},"mem":32,"cpus":0.1,"instances":2,"constraints":[["hostname","UNIQUE"]]}`;
    const posted = await marathon("/v2/apps", { json: JSON.parse(app) });
    expect(posted.status, posted.body).toBe(201);
    const tasks = await running("play", 2);
    expect(tasks.map(({ host }) => host).sort()).toEqual(slaves);
    for (const { host, ports } of tasks) {
      // Task ports are open only inside the cluster.
      const peer = slaves.find((name) => name !== host);
      const ask = () => sshOutputLines(peer, `busybox wget -qO- http://${address(host)}:${ports[0]}/`);
      await expect.poll(ask, { timeout: appTimeoutMs }).toEqual([`${host} x`]);
    }
  });

  test("Marathon rejects an invalid app with 422", async () => {
    expect((await marathon("/v2/apps", { json: { id: "Bad_ID!" } })).status).toBe(422);
  });

  test("every internal port refuses connections from outside at once", async () => {
    expect(await probeInternalPorts()).toEqual(refused);
  });

  test("ZooKeeper accepts a master's certificate and rejects an agent's", async () => {
    expect(await zooKeeperStatusFrom("master2")).toContain("Mode:");
    expect(await zooKeeperStatusFrom("slave1")).toContain("alert");
  });

  test("a plain container reaches apps, but no internal port on its own or any other host", async () => {
    const own = ["172.17.0.1", 5051] as const;
    const app = [address("master1"), 9000] as const;
    // The image has no bash, so the host's is used.
    const said = await sshOutputLines(
      "slave1",
      `sudo docker run --rm -v /:/host provision/hello /bin/busybox chroot /host bash -c '${tryConnectScript([app, own, ...internalPorts()])}'`,
    );
    expect(said).toEqual([
      "open",
      ...[own, ...refused].map(() => expect.stringMatching(/connection refused/i)),
    ]);
  });

  test("a rule added to the firewall table is reported by doctor and removed by a run", async () => {
    await sshOutputLines("master1", "sudo nft insert rule inet provision input tcp dport 8080 accept");
    expect(await diagnosisOf(inventoryArgs())).toContainEqual(
      expect.objectContaining({ kind: "firewall-edited", hosts: ["master1"] }),
    );
    await siteRun("--tags", "firewall", "-l", "master1");
    expect(await probeInternalPorts()).toEqual(refused);
  });

  test("scheduler_source=package is rejected on a host that runs the built-in daemons", async () => {
    const ran = await siteRun("--tags", "base", "-l", "master1", "-e", "scheduler_source=package");
    expect(ran.stdout).toContain("master1 runs the built-in daemons");
  });

  test("Marathon denies access to a container even on the host network", async () => {
    const ask = `/bin/busybox wget -O - http://${address("master1")}:8080/v2/apps`;
    const said = await sshOutputLines(
      "slave1",
      `sudo docker run --rm --network host provision/hello ${ask} 2>&1`,
    );
    expect(said.join()).toContain("403 Forbidden");
  });

  test("the admin password is stable and authenticates a client on another host", async () => {
    const show = (): Promise<CliResult> =>
      provision(["open", "--password", ...inventoryArgs()], { timeoutMs: appTimeoutMs });
    const { code, stdout, stderr } = await show();
    expect([code, stdout], stderr).toEqual([0, expect.stringMatching(/^[\w-]{32}\n$/)]);
    expect((await show()).stdout).toBe(stdout);
    const ask = async (password: string): Promise<number | null> => {
      const args = `url=https://master2:8080/v2/apps ca_path=/etc/provision/tls/ca.pem force_basic_auth=true url_username=admin url_password=${password}`;
      const argv = ["task", "slave1", ...inventoryArgs(), "-m", "uri", "-a", args];
      return (await provision(argv, { timeoutMs: appTimeoutMs })).code;
    };
    await expect.poll(() => ask(stdout.trim())).toBe(0);
    expect(await ask("another")).toBe(2);
  });

  test("a token grants only its user's rights, even through the administrator's SSH tunnel", async () => {
    const added = await provision(["user", "add", "ann", ...inventoryArgs()], { timeoutMs: appTimeoutMs });
    expect(added.code, added.stderr).toBe(0);
    const [, token = ""] = /^token +(\S+)$/m.exec(added.stdout) ?? [];
    const ask = async (method: string): Promise<number> => {
      const headers = { Authorization: `Bearer ${token}` };
      return (await fetch(new URL("/v2/apps//www", tunnels.marathon), { method, headers })).status;
    };
    await vi.waitFor(
      async () => expect([await ask("GET"), await ask("DELETE")]).toEqual([200, 403]),
      settling,
    );
  });

  test("without backup_repository, a host path and the cluster state are backed up, and restored after the loss of a store", async () => {
    const cli = (...args: string[]): Promise<CliResult> =>
      provision([...args, ...inventoryArgs()], { timeoutMs: provisionTimeoutMs });
    const volumes = [{ containerPath: "/files", hostPath: "/srv/files", mode: "RW" }];
    const container = { docker: { image: "provision/hello" }, volumes };
    const app = { id: "files", cpus: 0.1, mem: 32, taskKillGracePeriodSeconds: 0, container };
    expect((await marathon("/v2/apps", { json: app })).status).toBe(201);
    const [{ host: lost }] = await running("files", 1);
    const survivor = slaves.find((name) => name !== lost) ?? "";
    await sshOutputLines(lost, "echo kept | sudo tee /srv/files/page");
    const [saved, password] = await Promise.all([cli("backup", "--repository"), cli("backup", "--password")]);
    expect(saved.code, saved.stderr).toBe(0);
    const doctor = await cli("doctor", "-T", "60");
    expect.soft(doctor.code, doctor.stdout).toBe(0);
    expect(doctor.stderr.match(/no off-site copy.*/g)).toEqual([
      "no off-site copy: they are on slave1 and slave2",
    ]);
    expect(await tryConnect(address(survivor), 507)).toBe("ECONNREFUSED");

    await hosts.kill(lost);
    const restored = await cli("volume", "restore", "/", "--host", lost, "--yes");
    expect(restored.code, restored.stderr).toBe(0);
    expect((await running("files", 1))[0].host).toBe(survivor);
    const state = `sudo RESTIC_PASSWORD=${password.stdout.trim()} restic -r /var/lib/provision-backup-store/cluster ls latest`;
    expect(
      await sshOutputLines(
        survivor,
        `cat /srv/files/page; ${state} | tail -n 2; sudo grep -c password /etc/provision/backup/stores.json`,
      ),
    ).toEqual(["kept", "/cluster.backup", "/secrets.key", "0"]);
  });
});

/** Sends batches of 40 requests until `count` instances have responded. A proxy learns of a new instance within seconds. */
async function seenUntil(count: number, url: string): Promise<ReadonlySet<string>> {
  const deadline = performance.now() + appTimeoutMs;
  for (;;) {
    const seen = new Set<string>();
    for (let n = 0; n < 40; n += 1) {
      const { status, body } = await fetchText({ url, host: "www.example.com" });
      if (status === 200) seen.add(body.trim());
    }
    if (seen.size >= count || performance.now() > deadline) return seen;
    await sleep(500);
  }
}
