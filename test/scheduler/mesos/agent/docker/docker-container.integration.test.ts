/**
 * The commands that the agent sends to a fake Docker, and how it handles the output. docker-container.real-docker.integration.test.ts uses the real
 * Docker.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, expect, test, vi } from "vitest";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import type { ContainerContext } from "../../../../../src/scheduler/mesos/agent/containers/command-container.ts";
import {
  type DockerOptions,
  dockerDriver,
} from "../../../../../src/scheduler/mesos/agent/docker/docker-container.ts";
import { removeOrphans } from "../../../../../src/scheduler/mesos/agent/docker/docker-engine.ts";
import {
  exposedPortsLabel,
  formatExposedPorts,
} from "../../../../../src/scheduler/mesos/protocol/exposed-ports.ts";
import type { TaskInfo } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import { FakeDockerCli } from "../../../../support/fake-docker-cli.ts";
import { containerJson, imageJson } from "./inspect-output.ts";

const docker = new FakeDockerCli();
const folder = mkdtempSync(join(tmpdir(), "provision-docker-tasks-"));
const [sandbox, runDirectory] = [join(folder, "sandbox"), join(folder, "run")];
const log: string[] = [];
/** Puts the task's fetched files into the sandbox. */
let fetched = (): void => {};
const limits = { maxBytes: 4096, files: 1 };
const around = {
  environment: () => ({ agentId: "A", endpoint: "10.0.0.5:5051", given: undefined }),
  ip: "10.0.0.5",
  switchUser: false,
  takeBackPorts: async () => fetched(),
  instancesBeside: () => 1,
  remark: async () => undefined,
  runDirectory: () => runDirectory,
  logLimits: { stdout: limits, stderr: limits },
  log: (line: string) => log.push(line),
} as unknown as ContainerContext;
const options: DockerOptions = {
  docker: docker.program,
  owner: "/w",
  cfsQuota: false,
  pullTimeoutMs: 60_000,
  removeDelayMs: 0,
};
const signal = new AbortController().signal;
const framework = { name: "f", user: "root" };

const onPull = vi.fn();

const taskOf = (info: Partial<TaskInfo> = {}, more: Partial<AgentTask> = {}): AgentTask =>
  ({
    frameworkId: "F",
    containerId: "c1",
    directory: sandbox,
    kind: "docker",
    info: {
      name: "t",
      task_id: id("t"),
      agent_id: id("A"),
      resources: [],
      container: { type: "DOCKER", docker: { image: "img" } },
      ...info,
    },
    ...more,
  }) as unknown as AgentTask;
const prepare = (task: AgentTask, more: Partial<DockerOptions> = {}) => {
  rmSync(sandbox, { recursive: true, force: true });
  return dockerDriver(around, { ...options, ...more }).prepare({ task, framework, signal, onPull });
};

const image = (config: object = {}): string => `"image inspect "*) echo '${imageJson(config)}';;`;
const has = image();
/** The image is missing until it is pulled. */
const lacks = `"image inspect "*) tail -n 2 '${docker.folder}/told' | grep -q ^pull && echo '${imageJson()}';;`;
const print = (state: object, ips: string[] = []): string => `echo '${containerJson(state, ips)}'`;
const state = (...of: Parameters<typeof print>): string => `"container inspect "*) ${print(...of)};;`;

beforeEach(() => {
  for (const each of [sandbox, runDirectory]) {
    rmSync(each, { recursive: true, force: true });
    mkdirSync(each);
  }
  log.length = 0;
  fetched = () => {};
  docker.answer(has);
  docker.forget();
  onPull.mockClear();
});
afterAll(() => {
  docker.remove();
  rmSync(folder, { recursive: true });
});

test("an image that is already present is pulled only with force_pull_image", async () => {
  await prepare(taskOf());
  expect(docker.told.filter((line) => line.startsWith("pull"))).toEqual([]);
  await prepare(taskOf({ container: { type: "DOCKER", docker: { image: "img", force_pull_image: true } } }));
  expect(onPull.mock.calls).toEqual([[true], [false]]);
  expect(docker.told).toContain("pull img");
});

test("a failed pull is reported with Docker's last error line", async () => {
  docker.answer(lacks, '"pull "*) echo "Pulling" >&2; echo "no such host" >&2; exit 1;;');
  await expect(prepare(taskOf())).rejects.toThrow("Failed to run 'docker pull img': no such host");
  await expect(
    prepare(taskOf({ container: { type: "DOCKER", docker: { image: "--help" } } })),
  ).rejects.toThrow("not a valid image name");
});

test("an image is pulled with the task's logins, or else the agent's, and no other Docker settings", async () => {
  docker.answer(
    lacks,
    `"pull "*) cat "$DOCKER_CONFIG/config.json" >>'${folder}/used'; echo >>'${folder}/used';;`,
  );
  const logins = { r: { auth: "agents" } };
  await prepare(taskOf(), { logins });
  fetched = () => writeFileSync(join(sandbox, ".dockercfg"), '{"r":{"auth":"old"}}');
  await prepare(taskOf(), { logins });
  const brings = (text: string) => () => {
    mkdirSync(join(sandbox, ".docker"));
    writeFileSync(join(sandbox, ".docker/config.json"), text);
  };
  fetched = brings('{"auths":{"r":{"auth":"new"}},"credsStore":"evil"}');
  await prepare(taskOf(), { logins });
  const used = readFileSync(join(folder, "used"), "utf8").trim().split("\n");
  expect(used.map((line) => JSON.parse(line))).toEqual(
    ["agents", "old", "new"].map((auth) => ({ auths: { r: { auth } } })),
  );
  fetched = brings("{");
  await expect(prepare(taskOf())).rejects.toThrow(".docker/config.json in the sandbox is not valid JSON");
});

test("an image's EXPOSEd ports are published, and the log is limited if Docker keeps it in files", async () => {
  const exposed = image({ ExposedPorts: { "8080/tcp": {} } });
  const task = taskOf({
    container: { type: "DOCKER", docker: { image: "img", network: "BRIDGE" } },
    labels: { labels: [{ key: exposedPortsLabel, value: formatExposedPorts([31_000]) }] },
  });
  docker.answer(exposed, `"info "*) echo '{"LoggingDriver":"json-file"}';;`);
  const files = (await prepare(task)).argv.join(" ");
  expect(files).toContain("-p 31000:8080");
  expect(files).toContain("--log-opt max-size=4096");
  docker.answer(exposed, `"info "*) echo '{"LoggingDriver":"journald"}';;`);
  expect((await prepare(task)).argv.join(" ")).not.toContain("--log-opt");
});

test("an image task of the Mesos containerizer runs as the task's user, in the image's workdir or else in the sandbox", async () => {
  const task = taskOf({
    container: {
      type: "MESOS",
      mesos: { image: { docker: { name: "img" } } },
      docker: { image: "img" },
    },
  });
  const who = `--user ${process.getuid?.()}:${process.getgid?.()}`;
  const argv = async (): Promise<string> => (await prepare(task)).argv.join(" ");
  expect(await argv()).toMatch(new RegExp(`${who}.* -?-w(orkdir)? /mnt/mesos/sandbox`));
  docker.answer(image({ WorkingDir: "/srv" }));
  expect(await argv()).toMatch(/-?-w(orkdir)? \/srv/);
});

test("a volume that is a symlink out of the sandbox is rejected", async () => {
  const volumes = [{ host_path: "data", container_path: "/data", mode: "RW" as const }];
  const task = taskOf({ container: { type: "DOCKER", docker: { image: "img" }, volumes } });
  await prepare(task);
  fetched = () => symlinkSync("/etc", join(sandbox, "data"));
  await expect(prepare(task)).rejects.toThrow("cannot mount volume data: it is a symlink");
});

test("a task is reported as running once Docker says so, with its container's IP address or else the agent's", async () => {
  const ways = dockerDriver(around, options);
  docker.answer(state({ Running: true, Pid: 77 }, ["172.17.0.2"]));
  expect(await ways.awaitStart(taskOf(), signal)).toMatchObject({
    network_infos: [{ ip_addresses: [{ ip_address: "172.17.0.2" }] }],
    executor_pid: 77,
  });
  docker.answer(state({ Running: true, Pid: 77 }));
  expect(await ways.awaitStart(taskOf(), signal)).toMatchObject({
    network_infos: [{ ip_addresses: [{ ip_address: "10.0.0.5" }] }],
  });
});

test("an unresponsive Docker daemon is queried again; a container that is gone counts as ended", async () => {
  const ways = dockerDriver(around, options);
  const busy = `[ -e '${folder}/busy' ] || { touch '${folder}/busy'; echo "Cannot connect" >&2; exit 1; }`;
  docker.answer(`"container inspect "*) ${busy}; ${print({ ExitCode: 3 })};;`);
  expect(await ways.salvage(taskOf(), signal)).toEqual({ exitCode: 3 });
  expect(log).toEqual(["the Docker daemon is not responding; retrying: Cannot connect"]);
  docker.answer('"container inspect "*) echo "Error: No such container: c1" >&2; exit 1;;');
  expect(await ways.salvage(taskOf(), signal)).toEqual({
    problem: "The task's Docker container no longer exists",
  });
});

test("a container that outlives its `docker run` client is watched until it exits", async () => {
  docker.answer(
    `"container inspect "*) [ -e '${folder}/over' ] && ${print({ ExitCode: 4 })} || ${print({ Running: true })};;`,
    `"logs "*) echo more; touch '${folder}/logged';;`,
    `"wait "*) until [ -e '${folder}/logged' ]; do sleep 0.1; done; touch '${folder}/over';;`,
  );
  const ending = await dockerDriver(around, options).explain(taskOf(), { exitCode: 1 }, signal);
  expect(ending).toEqual({ exitCode: 4 });
  expect(docker.told).toContain("wait mesos-c1");
  expect(docker.told.find((line) => line.startsWith("logs"))).toMatch(
    /^logs -f --since \d+(\.\d+)? mesos-c1$/,
  );
  expect(readFileSync(join(sandbox, "stdout"), "utf8")).toBe("more\n");
});

test("after docker restart, the log is followed from a time between the two runs, regardless of the log file's timestamp", async () => {
  const times = { StartedAt: "2100-01-01T00:00:02.000000001Z", FinishedAt: "2100-01-01T00:00:00.000000001Z" };
  docker.answer(
    `"container inspect "*) [ -e '${folder}/again' ] && ${print(times)} || ${print({ ...times, Running: true })};;`,
    `"logs "*) touch '${folder}/again';;`,
  );
  await dockerDriver(around, options).explain(taskOf(), { exitCode: 143 }, signal);
  expect(docker.told).toContain(`logs -f --since ${Date.parse("2100-01-01T00:00:01Z") / 1000} mesos-c1`);
});

test("a task whose `docker run` never created a container fails with Docker's error message", async () => {
  const { explain } = dockerDriver(around, options);
  docker.answer('"container inspect "*) echo "No such container" >&2; exit 1;;');
  writeFileSync(join(runDirectory, "stderr"), "docker: no space left.\nSee 'docker run --help'.\n");
  expect(await explain(taskOf(), { exitCode: 125 }, signal)).toMatchObject({
    problem: "docker run failed: no space left.",
    reason: "REASON_CONTAINER_LAUNCH_FAILED",
  });
  expect(await explain(taskOf(), { exitCode: 7 }, signal)).toEqual({ exitCode: 7 });
  docker.forget();
  expect(await explain(taskOf(), { exitCode: 0 }, signal)).toEqual({ exitCode: 0 });
  expect(docker.told).toEqual([]);
});

test("a container is stopped with its grace period, then killed, then removed with its volumes", async () => {
  const ways = dockerDriver(around, options);
  ways.stop(taskOf(), false, 599_500);
  await vi.waitFor(() => expect(docker.told).toEqual(["stop -t 600 mesos-c1"]), 60_000);
  ways.stop(taskOf(), true, 599_500);
  await vi.waitFor(() => expect(docker.told.at(-1)).toBe("kill mesos-c1"), 60_000);
  ways.tidy(taskOf());
  await vi.waitFor(() => expect(docker.told.at(-1)).toBe("rm -f -v mesos-c1"), 60_000);
  docker.answer('"stop "*) echo "is already in progress" >&2; exit 1;;');
  ways.stop(taskOf(), false, 599_500);
  await vi.waitFor(
    () => expect(log).toEqual(["cannot stop the container of task t: is already in progress"]),
    60_000,
  );
});

test("a health check runs inside the container, with its variables", () => {
  const command = { value: "probe", environment: { variables: [{ name: "PORT", value: "1" }] } };
  const { argv, env, directory } = dockerDriver(around, options).beside(taskOf(), framework, command);
  expect(argv.slice(1).join(" ")).toMatch(
    /^exec -e PORT -e PROVISION_CHECK=\S+ mesos-c1 \/bin\/sh -c trap .* ALRM; probe$/,
  );
  expect([env["PORT"], directory]).toEqual(["1", sandbox]);
});

test("orphaned containers of this agent are removed, and no others", async () => {
  docker.answer('"ps "*) printf "mesos-c1\\nmesos-c1.image-1\\nmesos-old\\nmesos-old.image-2\\nother\\n";;');
  const isKnown = (containerId: string): boolean => containerId === "c1";
  await removeOrphans({ docker: docker.program, around }, "/w", isKnown, signal);
  expect(docker.told).toEqual([
    "ps -a --no-trunc --filter label=provision.agent=/w --format {{.Names}}",
    "stop mesos-old mesos-old.image-2",
    'ps -a --no-trunc --filter label=provision.agent=/w --format {{if not (.Label "provision.kept-files")}}{{.Names}}{{end}}',
    "rm -f -v mesos-old mesos-old.image-2",
  ]);
});
