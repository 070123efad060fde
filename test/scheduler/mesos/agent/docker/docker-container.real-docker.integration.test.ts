import { execFileSync, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { hostname, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import type { AgentOptions } from "../../../../../src/scheduler/mesos/agent/agent-options.ts";
import { socketQuery } from "../../../../../src/scheduler/mesos/agent/docker/docker-client.ts";
import { containerName } from "../../../../../src/scheduler/mesos/agent/docker/docker-command.ts";
import { hasExitedByItself } from "../../../../../src/scheduler/mesos/agent/docker/own-exit.ts";
import { agentMain } from "../../../../../src/scheduler/mesos/agent/main.ts";
import {
  exposedPortsLabel,
  formatExposedPorts,
} from "../../../../../src/scheduler/mesos/protocol/exposed-ports.ts";
import { because } from "../../../../support/skip-reasons.ts";
import { LoopbackCluster, sandboxOf } from "../../loopback-cluster.ts";
import { TestFramework } from "../../test-framework.ts";

const image = "provision-test/agent";

/** Builds a busybox-only image locally, because there may be no registry. */
function makeImage(): string | undefined {
  try {
    execFileSync("docker", ["version"], { stdio: "ignore", timeout: 5000 });
    // The distribution's busybox may need its libraries.
    const libraries =
      "for f in $(ldd $(command -v busybox) 2>/dev/null | grep -o '/[^ ]*'); do cp --parents $f $d; done";
    const files = `mkdir -p $d/bin && cp $(command -v busybox) $d/bin/ && { ${libraries}; ln -s busybox $d/bin/sh; } && tar -C $d -c .`;
    execFileSync("sh", [
      "-c",
      `d=$(mktemp -d) && { ${files} | docker import --change 'ENV PATH=/bin' --change 'EXPOSE 8080' --change 'CMD ["/bin/busybox","sh","-c","/bin/busybox httpd -f -p 8080 -h /"]' - ${image} >/dev/null; rm -r $d; }`,
    ]);
    return undefined;
  } catch (error) {
    return String(error);
  }
}

const ownContainers = (folder: string): string =>
  execFileSync("docker", [
    "ps",
    "-aq",
    "--filter",
    `label=provision.agent=${hostname()}:${join(folder, "work")}`,
  ]).toString();
/** Returns this process's Docker clients that are still inspecting a container. */
const askingDocker = (): string =>
  spawnSync("pgrep", ["-P", String(process.pid), "-f", "docker container inspect"]).stdout.toString();

const problem = makeImage();

describe.skipIf(because(problem))("a Docker task", () => {
  let cluster: LoopbackCluster;
  let framework: TestFramework;
  const docker = { removeDelayMs: 0 };

  beforeEach(async () => {
    cluster = new LoopbackCluster();
    const master = await cluster.master();
    await cluster.agent({ containerizers: ["docker", "mesos"], docker });
    framework = new TestFramework(master.url);
    await cluster.until(() => master.isLeading);
    await framework.subscribe();
  });
  afterEach(async () => {
    framework.close();
    await cluster.stop();
    // The agent would also remove these containers, but a little later.
    const filter = `label=provision.agent=${hostname()}:${join(cluster.folder, "work")}`;
    spawnSync("sh", ["-c", 'docker ps -aq --filter "$1" | xargs -r docker rm -f', "sh", filter]);
  });

  /**
   * Waits until the first agent's offers have arrived and been rescinded before it starts the next agent, so that no
   * task goes to the first.
   */
  async function replaceAgent(changed: AgentOptions["docker"]): Promise<void> {
    await framework.until(() => framework.offers.length > 0);
    await cluster.agents.pop()?.stop();
    await framework.until(() => framework.offers.length === 0);
    await cluster.agent({ containerizers: ["docker", "mesos"], docker: changed });
  }

  const bridge = { type: "DOCKER" as const, docker: { image, network: "BRIDGE" as const } };

  test("runs, writes into its sandbox, and reports its exit status", async () => {
    framework.launch({
      id: "t1",
      container: { ...bridge, docker: { ...bridge.docker, parameters: [{ key: "env", value: "P=a=b" }] } },
      command: {
        value: "busybox echo $WORD $DOCKER_X $P; busybox echo made >$MESOS_SANDBOX/made; exit 4",
        environment: {
          variables: [
            { name: "WORD", value: "said" },
            { name: "DOCKER_X", value: '"by #file"' },
          ],
        },
      },
    });
    expect((await framework.state("t1", "TASK_FAILED", 40_000)).message).toBe(
      "Container exited with status 4",
    );
    const [agent] = cluster.agents;
    if (agent === undefined) throw new Error("no agent");
    expect(readFileSync(join(await sandboxOf(agent, "t1"), "stdout"), "utf8")).toBe('said "by #file" a=b\n');
    expect(readFileSync(join(await sandboxOf(agent, "t1"), "made"), "utf8")).toBe("made\n");
  });

  test.each([
    { type: "HTTP" as const, http: { port: 8080, path: "/page" } },
    { type: "TCP" as const, tcp: { port: 8080 } },
  ])("a container that listens only on its own loopback interface passes a $type check", async (check) => {
    framework.launch({
      id: "t1",
      container: bridge,
      command: { value: "echo >/page; exec busybox httpd -f -p 127.0.0.1:8080 -h /" },
      health_check: { ...check, delay_seconds: 0, grace_period_seconds: 600 },
    });
    await framework.state("t1", "TASK_RUNNING", 40_000);
    await framework.until(() => framework.statuses.some(({ healthy }) => healthy === true));
  });

  test("has its EXPOSEd port published on its host port, and is stopped on request", async () => {
    framework.launch({
      id: "t1",
      container: bridge,
      command: { shell: false },
      labels: { labels: [{ key: exposedPortsLabel, value: formatExposedPorts([27_777]) }] },
    });
    const status = await framework.state("t1", "TASK_RUNNING", 40_000);
    expect(status.container_status?.network_infos?.[0]?.ip_addresses?.[0]?.ip_address).toMatch(/^172\./);
    await cluster.until(
      async () => (await fetch("http://127.0.0.1:27777/").catch(() => undefined)) !== undefined,
    );
    const statistics = await (await fetch(`${cluster.agents[0]?.url}/monitor/statistics`)).json();
    expect(statistics).toMatchObject([
      { executor_id: "t1", statistics: { mem_rss_bytes: expect.any(Number) } },
    ]);
    await framework.kill("t1");
    await framework.state("t1", "TASK_KILLED", 40_000);
  });

  /** Launches a program behind a shell, and returns a reader of its output. */
  async function launchServer(id: string, more: object): Promise<() => string> {
    const server = `trap "echo term; busybox sleep 0.5; echo saved; exit 0" TERM; echo up; while :; do busybox sleep 0.1; done`;
    framework.launch({ id, command: { value: `true && sh -c '${server}' | busybox cat` }, ...more });
    await framework.state(id, "TASK_RUNNING");
    const path = join(await sandboxOf({ url: cluster.agents[0]?.url ?? "" }, id), "stdout");
    const output = (): string => readFileSync(path, "utf8");
    await cluster.until(() => output() === "up\n");
    return output;
  }
  const kill_policy = { grace_period: { nanoseconds: 600e9 } };

  test("a program behind a shell finishes its shutdown on docker stop, because the container has the task's grace period", async () => {
    const container = {
      ...bridge,
      docker: {
        image,
        parameters: [
          { key: "user", value: "1234" },
          { key: "read-only", value: "true" },
        ],
      },
    };
    const output = await launchServer("t1", { container, kill_policy });
    const id = ownContainers(cluster.folder).trim();
    expect(execFileSync("docker", ["inspect", "-f", "{{.Config.StopTimeout}}", id]).toString()).toBe("600\n");
    execFileSync("docker", ["stop", id]);
    await framework.state("t1", "TASK_FAILED");
    expect(output()).toBe("up\nterm\nsaved\n");
  });

  test("gets its stop signal even if it is killed the moment it starts", async () => {
    const value = "exec sh -c 'busybox sleep 0.2; trap \"exit 0\" TERM; while :; do busybox sleep 0.1; done'";
    framework.launch({ id: "t1", container: bridge, command: { value }, kill_policy });
    await framework.state("t1", "TASK_RUNNING", 40_000);
    await framework.kill("t1");
    expect((await framework.state("t1", "TASK_KILLED", 40_000)).state).toBe("TASK_KILLED");
  });

  test("finishes its shutdown during stop-tasks and is reported as killed, as is a command task", async () => {
    const outputs = [
      await launchServer("t1", { container: bridge }),
      await launchServer("t2", { kill_policy }),
    ];
    framework.launch({ id: "t3", command: { value: "trap '' TERM; sleep 1000" } });
    await framework.state("t3", "TASK_RUNNING");
    await cluster.agents[0]?.stop();
    const flags = [
      `--work_dir=${cluster.folder}/work`,
      "--docker_stop_timeout=10mins",
      "--executor_shutdown_grace_period=0secs",
    ];
    expect(await agentMain(["stop-tasks", ...flags], { PROVISION_ETC: cluster.folder })).toBe(0);
    await cluster.agent({ containerizers: ["docker", "mesos"], docker });
    for (const id of ["t1", "t2", "t3"]) await framework.state(id, "TASK_KILLED");
    for (const output of outputs) expect(output()).toBe("up\nterm\nsaved\n");
  });

  test("a command that is an init program runs as PID 1", async () => {
    const host_path = join(cluster.folder, "init");
    writeFileSync(host_path, "#!/bin/sh\nexit $((40 + $$))\n", { mode: 0o755 });
    const container = { ...bridge, volumes: [{ host_path, container_path: "/init", mode: "RO" as const }] };
    framework.launch({ id: "t1", container, command: { value: "/init" } });
    expect((await framework.state("t1", "TASK_FAILED")).message).toBe("Container exited with status 41");
  });

  test("reports an OOM-killed worker and keeps running", async () => {
    const value = "busybox dd if=/dev/zero of=/dev/null bs=500M count=1; busybox sleep 1000";
    framework.launch({ id: "t1", container: bridge, command: { value } });
    const report = () =>
      framework.statuses.find(({ reason }) => reason === "REASON_CONTAINER_LIMITATION_MEMORY");
    await framework.until(() => report() !== undefined);
    expect(report()).toMatchObject({
      state: "TASK_RUNNING",
      message: expect.stringContaining("killed 1 process"),
    });
  });

  test("survives an agent restart even if its Docker client died, and its log is not written through a symlink", async () => {
    // Outside the cluster's directory, because every process with that path in its command line is killed below.
    const victim = join(mkdtempSync(join(tmpdir(), "provision-victim-")), "file");
    writeFileSync(victim, "untouched");
    const swap = `busybox ln -sf ${victim} /mnt/mesos/sandbox/stdout`;
    framework.launch({
      id: "t1",
      container: bridge,
      command: { value: `${swap}; busybox sleep 4; busybox echo done; exit 6` },
    });
    await framework.state("t1", "TASK_RUNNING", 40_000);
    await cluster.agents[0]?.stop();
    cluster.killSupervisors();
    const agent = await cluster.agent({ containerizers: ["docker", "mesos"], docker });
    expect((await framework.state("t1", "TASK_FAILED", 40_000)).message).toBe(
      "Container exited with status 6",
    );
    expect(readFileSync(join(await sandboxOf(agent, "t1"), "stdout"), "utf8")).toBe("done\n");
    expect(readFileSync(victim, "utf8")).toBe("untouched");
    rmSync(dirname(victim), { recursive: true });
    expect(framework.statesOf("t1").filter((state) => state === "TASK_STARTING")).toHaveLength(1);
  });

  test.each([
    ["perl", []],
    ["docker", [{ key: "interactive", value: "false" }]],
  ])(
    "keeps every byte of its output across an agent restart, with %s as its client",
    async (client, parameters) => {
      const value = `busybox seq 50000; busybox cat /bin/busybox >&2
until test -e $MESOS_SANDBOX/go; do busybox sleep 0.1; done; busybox seq 50001 100000; printf end; exit 6`;
      // Perl would fail to start if it saw these.
      const variables = [
        { name: "PERL5OPT", value: "-Mnosuch" },
        { name: "LC_ALL", value: "nosuch" },
      ];
      const container = { ...bridge, docker: { ...bridge.docker, parameters } };
      framework.launch({ id: "t1", container, command: { value, environment: { variables } } });
      await framework.state("t1", "TASK_RUNNING", 40_000);
      const sandbox = await sandboxOf(cluster.agents[0], "t1");
      const name = execFileSync("docker", [
        "inspect",
        "-f",
        "{{.Name}}",
        ownContainers(cluster.folder).trim(),
      ]);
      const clients = execFileSync("pgrep", [
        "-lf",
        `^(docker|/usr/bin/perl) .*${String(name).trim().slice(1)}`,
      ]);
      expect(String(clients)).toMatch(new RegExp(`^\\d+ ${client}\n$`));
      await cluster.agents[0]?.stop();
      writeFileSync(join(sandbox, "go"), "");
      await cluster.until(() => readFileSync(join(sandbox, "stdout"), "utf8").endsWith("end"));
      await cluster.agent({ containerizers: ["docker", "mesos"], docker });
      expect((await framework.state("t1", "TASK_FAILED", 40_000)).message).toBe(
        "Container exited with status 6",
      );
      expect(readFileSync(join(sandbox, "stdout"), "utf8")).toBe(`${execFileSync("seq", ["100000"])}end`);
      const busybox = execFileSync("sh", ["-c", 'cat "$(command -v busybox)"'], { maxBuffer: 2 ** 24 });
      expect(readFileSync(join(sandbox, "stderr")).equals(busybox)).toBe(true);
    },
  );

  test("is checked by commands that run in the container, with its variables", async () => {
    const variables = [{ name: "WORD", value: "said" }];
    const check = (command: object): object => ({
      container: bridge,
      command: { value: "busybox sleep 1000", environment: { variables } },
      health_check: { type: "COMMAND", command, delay_seconds: 0, interval_seconds: 0.2 },
    });
    framework.launch(
      {
        id: "t1",
        ...check({ value: 'test "$WORD" = said && test -e /mnt/mesos/sandbox && test ! -e /etc/passwd' }),
      },
      {
        id: "t2",
        ...check({ shell: false, value: "busybox", arguments: ["test", "!", "-e", "/etc/passwd"] }),
      },
    );
    const isHealthy = (id: string): boolean =>
      framework.statuses.some(({ task_id, healthy }) => task_id.value === id && healthy === true);
    await framework.until(() => isHealthy("t1") && isHealthy("t2"), 40_000);
  });

  test("is left with no process or zombie from a timed-out check, even though its PID 1 reaps no children", async () => {
    const hangs =
      "busybox sleep 1001 & (busybox sleep 1002; :) | busybox cat; until busybox sleep 1003; do :; done";
    const listsProcesses = "cd /proc; echo $$ [0-9]* >$MESOS_SANDBOX/left";
    const value = `if test -e /seen; then ${listsProcesses}; else : >/seen; ${hangs}; fi`;
    framework.launch({
      id: "t1",
      container: bridge,
      command: { value: "exec busybox sleep 1000" },
      health_check: {
        type: "COMMAND",
        command: { value },
        delay_seconds: 0,
        interval_seconds: 600,
        timeout_seconds: 3,
        grace_period_seconds: 600,
      },
    });
    await framework.until(() => framework.statuses.some(({ healthy }) => healthy === true), 40_000);
    const [agent] = cluster.agents;
    if (agent === undefined) throw new Error("no agent");
    expect(readFileSync(join(await sandboxOf(agent, "t1"), "left"), "utf8")).toMatch(/^(\d+) 1 \1\n$/);
  });

  test.each([
    ["an unknown parameter", { parameters: [{ key: "nosuch", value: "1" }] }, {}, "unknown flag: --nosuch"],
    [
      "a parameter value that the Docker engine rejects",
      { parameters: [{ key: "ipc", value: "nosuch" }] },
      {},
      /(invalid IPC mode|ipc).*nosuch/i,
    ],
    ["a missing program", {}, { value: "nosuch" }, '"nosuch": executable file not found'],
  ])(
    "a task that cannot run because of %s reports the reason, and leaves nothing behind",
    async (_what, more, command, reason) => {
      const container = { type: "DOCKER" as const, docker: { image, ...more } };
      framework.launch({ id: "t1", container, command: { shell: false, ...command } });
      const { message = "" } = await framework.state("t1", "TASK_FAILED", 40_000);
      expect(message).toMatch(/^docker run failed: /);
      expect(message).toMatch(reason);
      await cluster.until(() => ownContainers(cluster.folder) === "" && askingDocker() === "");
    },
  );

  test("a MESOS container with an image runs in that image, as the task's user and in its sandbox", async () => {
    framework.launch({
      id: "t1",
      container: { type: "MESOS", mesos: { image: { docker: { name: image } } } },
      command: {
        user: "nobody",
        value: 'test ! -e /etc/passwd && test "$PWD" = /mnt/mesos/sandbox && busybox id -u >who',
      },
    });
    await framework.state("t1", "TASK_FINISHED", 40_000);
    const [agent] = cluster.agents;
    if (agent === undefined) throw new Error("no agent");
    const nobody = process.getuid?.() === 0 ? spawnSync("id", ["-u", "nobody"]).stdout : process.getuid?.();
    expect(readFileSync(join(await sandboxOf(agent, "t1"), "who"), "utf8").trim()).toBe(
      String(nobody).trim(),
    );
  });

  test("cannot mount a host path through a symlink that an archive left in its sandbox", async () => {
    execFileSync("sh", ["-c", `cd ${cluster.folder} && ln -s /etc way && tar -cf link.tar way`]);
    framework.launch({
      id: "t1",
      container: { ...bridge, volumes: [{ container_path: "/host", host_path: "way" }] },
      command: { value: "busybox ls /host", uris: [{ value: join(cluster.folder, "link.tar") }] },
    });
    expect((await framework.state("t1", "TASK_FAILED", 40_000)).message).toBe(
      "cannot mount volume way: it is a symlink",
    );
  });

  test.each(["it fetches", "the agent has for all"])(
    "has its image pulled with the registry credentials that %s",
    async (whose) => {
      const asked = Promise.withResolvers<string>();
      const registry = createServer((request, response) => {
        const { authorization } = request.headers;
        if (authorization !== undefined) asked.resolve(authorization);
        response
          .writeHead(authorization === undefined ? 401 : 404, { "WWW-Authenticate": 'Basic realm="r"' })
          .end();
      });
      await new Promise<void>((resolve) => registry.listen(0, "127.0.0.1", resolve));
      const host = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
      const login = Buffer.from("ann:secret").toString("base64");
      mkdirSync(join(cluster.folder, ".docker"));
      const auths = { [host]: { auth: login } };
      const isAgents = whose !== "it fetches";
      if (isAgents) {
        await replaceAgent({ ...docker, logins: auths });
      }
      const config = { auths, credsStore: "nosuch" };
      writeFileSync(join(cluster.folder, ".docker/config.json"), JSON.stringify(config));
      execFileSync("tar", ["-czf", "docker.tar.gz", ".docker"], { cwd: cluster.folder });
      framework.launch({
        id: "t1",
        container: { type: "DOCKER", docker: { image: `${host}/private` } },
        command: {
          shell: false,
          uris: isAgents ? [] : [{ value: `file://${cluster.folder}/docker.tar.gz` }],
        },
      });
      expect(await asked.promise).toBe(`Basic ${login}`);
      await framework.state("t1", "TASK_FAILED", 40_000);
      registry.close();
    },
  );

  test("waits for a hanging Docker daemon, while command tasks keep running", async () => {
    const hung = join(cluster.folder, "hung");
    const client = join(cluster.folder, "docker");
    writeFileSync(hung, "");
    writeFileSync(client, `#!/bin/sh\nwhile test -e ${hung}; do sleep 0.1; done\nexec docker "$@"\n`, {
      mode: 0o755,
    });
    await replaceAgent({ ...docker, docker: client });
    framework.launch({ id: "t1", container: bridge, command: { value: "exit 7" } });
    framework.launch({ id: "t2", command: { value: "exit 8" } });
    await framework.state("t2", "TASK_FAILED", 40_000);
    expect(framework.statesOf("t1")).not.toContain("TASK_FAILED");
    rmSync(hung);
    expect((await framework.state("t1", "TASK_FAILED", 40_000)).message).toBe(
      "Container exited with status 7",
    );
  });

  test("a task whose image does not exist fails with the pull error", async () => {
    framework.launch({
      id: "t1",
      container: { type: "DOCKER", docker: { image: "localhost:1/no/such" } },
      command: { shell: false },
    });
    expect((await framework.state("t1", "TASK_FAILED", 40_000)).message).toContain(
      "Failed to run 'docker pull localhost:1/no/such'",
    );
    expect(framework.statuses).toContainEqual(
      expect.objectContaining({ state: "TASK_STARTING", message: "Pulling its image" }),
    );
  });
});

test.skipIf(because(problem)).each([
  ["socket", socketQuery("docker")],
  ["command line", undefined],
])("Docker's %s tells an exit from a stop with an unusual signal", async (_, findSocket) => {
  const docker = (...args: string[]) => execFileSync("docker", args, { encoding: "utf8" });
  const isOwnExit = async (script: string, end: string): Promise<boolean> => {
    const id = randomUUID();
    const name = containerName(id);
    onTestFinished(() => void docker("rm", "-f", name));
    const command = `trap exit USR1; echo ready; ${script}`;
    docker("run", "-d", "--network=none", "--stop-signal=USR1", `--name=${name}`, image, "sh", "-c", command);
    await expect.poll(() => docker("logs", name)).toContain("ready");
    docker(end, name);
    return await hasExitedByItself({ docker: "docker", findSocket }, id, new AbortController().signal);
  };
  expect(await isOwnExit("exit", "wait")).toBe(true);
  expect(await isOwnExit("busybox sleep 600 & wait", "stop")).toBe(false);
});
