/** The docker, tar and unzip commands that the agent runs, and how it reads their results. The tools are fake. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import type { ContainerContext } from "../../../../../src/scheduler/mesos/agent/containers/command-container.ts";
import { taskPidLimit } from "../../../../../src/scheduler/mesos/agent/containers/pid-limits.ts";
import { dockerDriver } from "../../../../../src/scheduler/mesos/agent/docker/docker-container.ts";
import {
  ensureImage,
  exposedPorts,
  registryCredentialsIn,
} from "../../../../../src/scheduler/mesos/agent/docker/docker-image.ts";
import { inspectImage } from "../../../../../src/scheduler/mesos/agent/docker/inspect-image.ts";
import {
  runTool,
  runToolThrottled,
  type ToolOptions,
  type ToolResult,
} from "../../../../../src/scheduler/mesos/agent/process/run-tool.ts";
import { defaultLogLimits } from "../../../../../src/scheduler/mesos/agent/sandbox/task-logs.ts";
import { unpack } from "../../../../../src/scheduler/mesos/agent/sandbox/unpack.ts";
import { imageJson } from "./inspect-output.ts";

vi.mock("../../../../../src/scheduler/mesos/agent/process/run-tool.ts", async (real) => ({
  ...(await real<object>()),
  runToolThrottled: vi.fn(),
  runTool: vi.fn(),
}));

const root = mkdtempSync(join(tmpdir(), "provision-tools-"));
afterAll(() => rmSync(root, { recursive: true }));
const { signal } = new AbortController();

function mockToolResults(run: Partial<ToolResult>, ask: Partial<ToolResult> = {}): () => string[] {
  const fine = { exitCode: 0, stdout: "", stderr: "" };
  vi.mocked(runTool)
    .mockReset()
    .mockResolvedValue({ ...fine, ...run });
  vi.mocked(runToolThrottled).mockResolvedValue({ ...fine, ...ask });
  return () => vi.mocked(runTool).mock.calls.map(([program, words]) => [program, ...words].join(" "));
}

describe("unpacking", () => {
  const tool = { signal } as ToolOptions;
  test.each([
    ...["tar", "tar.gz", "tar.bz2", "tar.xz", "tgz", "tbz2", "txz"].map((end) => [
      end,
      `tar -xf ./a.${end} --no-overwrite-dir -C .`,
    ]),
    ["zip", "unzip -o -q ./a.zip -d ."],
    ["[x]*.zip", "unzip -o -q ./a.[[]x][*].zip -d ."],
    ["?.zip", "unzip -o -q ./a.[?].zip -d ."],
    ["gz", "gzip -dkf ./a.gz"],
    ["tar.zip", "unzip -o -q ./a.tar.zip -d ."],
    ["tar.txt", ""],
  ])("chooses the command for a file ending in .%s", async (end, command) => {
    const commands = mockToolResults({});
    await unpack(`a.${end}`, tool, true);
    expect(commands().join()).toBe(command);
  });

  test("extracts every archive after the first into a temporary directory, then moves the files into the sandbox", async () => {
    const commands = mockToolResults({});
    await unpack("a.tar", tool, false);
    expect(commands().map((line) => line.replace(/\.\/\.unpacking-[\w-]+/, "APART"))).toEqual([
      "mkdir APART",
      "tar -xf ./a.tar --no-overwrite-dir -C APART",
      expect.stringMatching(/^find .* chmod u\+rwx /),
      "cp -PRl --remove-destination APART/. .",
      "rm -rf APART",
    ]);
  });

  const trailing = "gzip: stdin: decompression OK, trailing garbage ignored\ntar: Child returned status 2\n";
  test.each<[string, Partial<ToolResult>, string]>([
    ["a.zip", { exitCode: 1, stderr: "warning" }, "whole"],
    ["a.zip", { exitCode: 1, stdout: " skipping: x" }, "unzip could not"],
    ["a.zip", { exitCode: 1, stderr: " skipping: x" }, "unzip could not"],
    ["a.zip", { exitCode: 2 }, "unzip could not"],
    ["a.tgz", { exitCode: 2, stderr: `${trailing}tar: Error is not recoverable: exiting now\n` }, "whole"],
    ["a.tgz", { exitCode: 2, stderr: trailing.replace("status 2", "status 25") }, "tar could not"],
    ["a.tgz", { exitCode: 2, stderr: trailing }, "whole"],
    ["a.tgz", { exitCode: 1, stderr: trailing }, "tar could not"],
    [
      "a.tgz",
      { exitCode: 2, stderr: `tar: no room\n${trailing}` },
      "tar could not extract the archive: tar: no room",
    ],
    ["a.tgz", { exitCode: 2 }, "tar could not"],
    ["a.zip", { isMissing: true }, "unzip is not installed"],
  ])(
    "harmless tar and unzip warnings are ignored, and real errors fail the unpacking (file: %s, tool result: %j, outcome: %s)",
    async (name, result, words) => {
      mockToolResults(result);
      expect(await unpack(name, tool, true).then(() => "whole", String)).toContain(words);
    },
  );
});

describe("an image", () => {
  function pulling(docker: object, files: Readonly<Record<string, string>> = {}, logins?: { h: string }) {
    const directory = mkdtempSync(join(root, "s"));
    mkdirSync(join(directory, ".docker"));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    const task = { directory, info: { container: { docker } } } as AgentTask;
    const runDirectory = `${directory}.run`;
    return ensureImage(task, {
      docker: "d",
      pullTimeoutMs: 7,
      runDirectory,
      env: { A: "1" },
      signal,
      logins,
      onPull: () => undefined,
    });
  }

  test.each([
    [0, false, []],
    [0, true, ["d pull i"]],
    [1, false, ["d pull i"]],
  ])(
    "is pulled only if it is missing or the pull is forced (inspect exits with %d, forced: %s)",
    async (exitCode, force_pull_image, wanted) => {
      const commands = mockToolResults({}, { exitCode });
      await pulling({ image: "i", force_pull_image });
      expect(commands()).toEqual(wanted);
      for (const call of vi.mocked(runTool).mock.calls)
        expect(call[2]).toEqual({ signal, timeoutMs: 7, env: { A: "1" } });
    },
  );

  test.each([
    [
      {
        ".docker/config.json": '{"auths": {"h": "new"}, "credsStore": "evil"}',
        ".dockercfg": '{"h": "old"}',
      },
      "new",
    ],
    [{ ".dockercfg": '{"h": "old"}' }, "old"],
    [{ ".docker/config.json": "{}", ".dockercfg": '{"h": "größe"}' }, "größe"],
    [{ ".dockercfg": "[]" }, "agent's"],
    [{}, "agent's"],
  ])(
    "is pulled with only the registry logins from %j, kept in a file that only the agent can read",
    async (files, h) => {
      mockToolResults({}, { exitCode: 1 });
      await pulling({ image: "i" }, files, { h: "agent's" });
      const file = join(vi.mocked(runTool).mock.lastCall?.[2]?.env?.["DOCKER_CONFIG"] ?? "", "config.json");
      expect([JSON.parse(readFileSync(file, "utf8")), statSync(file).mode & 0o777]).toEqual([
        { auths: { h } },
        0o600,
      ]);
    },
  );

  test("is pulled with a login file of up to 1 MiB, but not with a larger one", async () => {
    mockToolResults({}, { exitCode: 1 });
    const ofSize = (bytes: number) => pulling({ image: "i" }, { ".dockercfg": "{}".padStart(bytes) });
    await ofSize(1_048_576);
    await expect(ofSize(1_048_577)).rejects.toThrow("not valid JSON");
  });

  test("a failed image pull is reported with its reason", async () => {
    mockToolResults({ exitCode: 1, stderr: "first\nlast\n" }, { exitCode: 1 });
    await expect(pulling({ image: "i" })).rejects.toThrow("'docker pull i': last");
    await expect(pulling({ image: "--help" })).rejects.toThrow("not a valid image name");
    await expect(pulling({})).rejects.toThrow("not a valid image name");
    await expect(pulling({ image: "i" }, { ".dockercfg": "{" })).rejects.toThrow(
      ".dockercfg in the sandbox is not valid JSON",
    );
  });

  test.each([
    ["/app", "/app"],
    ["", undefined],
  ])(
    "an image's working directory is read from docker inspect (WorkingDir: %j, directory: %s)",
    async (WorkingDir, wanted) => {
      mockToolResults({}, { stdout: imageJson({ WorkingDir }) });
      expect((await inspectImage({ docker: "d" }, "i", { signal })).workingDirectory).toBe(wanted);
    },
  );
});

test.each<[string, string[], Partial<ToolResult>]>([
  ["sh", ["-c", "printf a; printf b >&2"], { exitCode: 0, stdout: "a", stderr: "b" }],
  ["sh", ["-c", "printf a; exit 3"], { exitCode: 3, stdout: "a", stderr: "" }],
  ["sh", ["-c", "printf b >&2; kill -9 $$"], { exitCode: undefined, isMissing: false, stderr: "b" }],
  ["/no/such", [], { exitCode: undefined, isMissing: true, stderr: expect.stringContaining("ENOENT") }],
  ["sh", ["\0"], { exitCode: undefined, stdout: "" }],
])(
  "runTool returns a result instead of throwing for the real command %s %j",
  async (command, args, wanted) => {
    const real = await vi.importActual<{ runTool: typeof runTool }>(
      "../../../../../src/scheduler/mesos/agent/process/run-tool.ts",
    );
    expect(await real.runTool(command, args)).toMatchObject(wanted);
  },
);

test.each([
  [undefined, '{"80/tcp":{}}', []],
  ["0", '{"80/tcp":{}}', []],
  ["7,8,9", '{"443/tcp":{},"53/udp":{}}', ["7:53/udp", "8:443/tcp"]],
  ["7,8", "null", ["7:7/tcp"]],
  ["7", "", ["7:7/tcp"]],
])("the host ports %s are mapped to the image's exposed ports %s", async (value, json, wanted) => {
  mockToolResults({}, { stdout: imageJson(json === "" ? {} : { ExposedPorts: JSON.parse(json) }) });
  const image = await inspectImage({ docker: "d" }, "i", { signal });
  const labels =
    value === undefined
      ? []
      : [
          { key: "other", value: "1" },
          { key: "provision.exposed-ports", value },
        ];
  const ports = exposedPorts({ labels: { labels } } as AgentTask["info"], image.exposedPorts);
  expect(ports.map((port) => `${port.host_port}:${port.container_port}/${port.protocol}`)).toEqual(wanted);
});

test("logins are read from a config.json, and from the older .dockercfg", () => {
  const logins = { registry: { auth: "secret" } };
  expect([registryCredentialsIn({ auths: logins, credsStore: "x" }), registryCredentialsIn(logins)]).toEqual([
    logins,
    logins,
  ]);
});

describe("preparing a container", () => {
  /** Each sandbox contains a symlink named "link", such as an archive might leave. */
  function engine() {
    mockToolResults({}, { stdout: JSON.stringify({ Id: "sha256:1", LoggingDriver: "json-file" }) });
    vi.mocked(runToolThrottled).mockClear();
    const base = mkdtempSync(join(root, "c"));
    let directory = "";
    const around = {
      environment: () => ({ agentId: "A", endpoint: "h:1" }),
      takeBackPorts: async () => symlinkSync("/etc", join(directory, "link")),
      instancesBeside: () => 1,
      runDirectory: () => `${directory}.run`,
      logLimits: defaultLogLimits,
    } as unknown as ContainerContext;
    const ways = dockerDriver(around, {
      docker: "d",
      owner: "o",
      cfsQuota: false,
      pullTimeoutMs: 1,
      removeDelayMs: 1,
    });
    const onPull = vi.fn();
    let runs = 0;
    const prepare = (container: object = {}, command: object = {}) => {
      directory = join(base, String(++runs));
      const info = {
        task_id: { value: "t" },
        resources: [],
        command,
        container: { docker: { image: "i" }, ...container },
      };
      const task = { kind: "docker", containerId: "c", directory, info } as unknown as AgentTask;
      return ways.prepare({ task, framework: { name: "", user: "" }, signal, onPull });
    };
    return { prepare, onPull };
  }

  test("writes variables that would affect the Docker client to a file that only the agent can read", async () => {
    const { prepare } = engine();
    const { runDirectory, env } = await prepare(
      {},
      { environment: { variables: [{ name: "DOCKER_X", value: "secret" }] } },
    );
    const file = join(runDirectory, "variables");
    expect([readFileSync(file, "utf8"), statSync(file).mode & 0o777, env["DOCKER_X"]]).toEqual([
      "DOCKER_X=secret\n",
      0o600,
      undefined,
    ]);
    expect(statSync(runDirectory).mode & 0o777).toBe(0o700);
    expect(existsSync(join((await prepare()).runDirectory, "variables"))).toBe(false);
  });

  test("queries Docker's logging driver only once, and does not override the image's user", async () => {
    const { prepare } = engine();
    await prepare();
    const { argv } = await prepare();
    expect([argv.includes("max-size=10485760"), argv.includes("--user")]).toEqual([true, false]);
    expect(vi.mocked(runToolThrottled).mock.calls.filter(([, [word]]) => word === "info")).toHaveLength(1);
  });

  test("reports the start and the end of a pull", async () => {
    const { prepare, onPull } = engine();
    await prepare({ docker: { image: "i", force_pull_image: true } });
    expect(onPull.mock.calls).toEqual([[true], [false]]);
  });

  test.each([
    [undefined, "taken"],
    ["/link", "taken"],
    ["not-there", "taken"],
    ["link", "cannot mount volume link: it is a symlink"],
    ["link/ssl", "Error"],
    ["link/not-there", "Error"],
  ])(
    "a relative volume path is rejected if it leads through a symlink in the sandbox (host path: %s, outcome: %s)",
    async (host_path, outcome) => {
      const preparing = engine().prepare({ volumes: [{ host_path, container_path: "/d" }] });
      expect(await preparing.then(() => "taken", String)).toContain(outcome);
    },
  );
});

test("unpacking steps run one after another, as the given user, each with a ten-minute timeout", async () => {
  const seen: unknown[] = [];
  mockToolResults({});
  vi.mocked(runTool).mockImplementation(async (program, words, options) => {
    seen.push(program === "find" ? words.join(" ") : options);
    await new Promise(setImmediate);
    seen.push(program);
    return { exitCode: 0, stdout: "", stderr: "" };
  });
  await unpack("a.tar", { cwd: "/s", uid: 3 }, false);
  const how = { cwd: "/s", uid: 3, timeoutMs: 600_000 };
  expect(seen).toEqual([
    how,
    "mkdir",
    how,
    "tar",
    ". -type d ! -perm -700 -exec chmod u+rwx {} ;",
    "find",
    how,
    "cp",
    how,
    "rm",
  ]);
});

test.each(["a.zip.txt", "a.gz.sig", "atar", "azip"])("%s is not treated as an archive", async (name) => {
  const commands = mockToolResults({});
  await unpack(name, {}, true);
  expect(commands()).toEqual([]);
});

test("an image task of the Mesos containerizer is pulled with the agent's logins, and run with its ports, user and limits", async () => {
  const [directory, runDirectory] = [join(root, "whole"), join(root, "whole.run")];
  const theirs = {
    PATH: "/p",
    HOME: "/h",
    DOCKER_HOST: "a",
    DOCKER_CONFIG: "b",
    DOCKER_TLS_VERIFY: "c",
    DOCKER_CERT_PATH: "d",
  };
  for (const [name, value] of Object.entries(theirs)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  mockToolResults({});
  vi.mocked(runToolThrottled).mockReset();
  for (const stdout of [
    undefined,
    imageJson({ User: "app", ExposedPorts: { "80/tcp": {} } }),
    '{"LoggingDriver":"local"}',
  ])
    vi.mocked(runToolThrottled).mockResolvedValueOnce({
      exitCode: stdout === undefined ? 1 : 0,
      stdout: stdout ?? "",
      stderr: "",
    });
  const around = {
    environment: () => ({ agentId: "A", endpoint: "h:1" }),
    takeBackPorts: vi.fn(),
    instancesBeside: () => 50,
    runDirectory: () => runDirectory,
    logLimits: { stdout: { maxBytes: 5 }, stderr: { maxBytes: 6 } },
  } as unknown as ContainerContext;
  const docker = { image: "my-i", network: "BRIDGE", parameters: [{ key: "env", value: "P=q" }] };
  const labels = { labels: [{ key: "provision.exposed-ports", value: "7" }] };
  const info = { task_id: { value: "t" }, resources: [], labels, container: { docker, mesos: {} } };
  const task = { kind: "docker", containerId: "c", directory, info } as unknown as AgentTask;
  const ways = dockerDriver(around, {
    docker: "d",
    owner: "o",
    cfsQuota: true,
    pullTimeoutMs: 8,
    removeDelayMs: 9,
    logins: { h: "x" },
  });
  const { argv, ...rest } = await ways.prepare({
    task,
    framework: { name: "", user: "" },
    signal,
    onPull: vi.fn(),
  });
  const inspect = ["image", "inspect", "-f", "{{json .}}", "my-i"];
  expect(vi.mocked(runToolThrottled).mock.calls).toEqual([
    ["d", inspect, { signal, env: theirs }],
    ["d", inspect, { signal }],
    ["d", ["info", "-f", "{{json .}}"], { signal }],
  ]);
  const logins = join(runDirectory, "docker");
  expect(vi.mocked(runTool).mock.calls).toEqual([
    ["d", ["pull", "my-i"], { signal, timeoutMs: 8, env: { ...theirs, DOCKER_CONFIG: logins } }],
  ]);
  expect(statSync(logins).mode & 0o777).toBe(0o700);
  expect(rest).toMatchObject({
    directory,
    runDirectory,
    env: { ...theirs, P: "q" },
    logLimits: around.logLimits,
  });
  const user = `${process.getuid?.()}:${process.getgid?.()}`;
  for (const words of [
    "--cpu-quota",
    `--pids-limit ${taskPidLimit(50)} `,
    "provision.agent=o ",
    `-p 7:80/tcp --user ${user} --workdir /mnt/mesos/sandbox --log-opt max-size=5 `,
  ])
    expect(argv.join(" ")).toContain(words);
});

test("an exited container is removed with its volumes after the removal delay", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const options = { docker: "d", owner: "o", cfsQuota: false, pullTimeoutMs: 1, removeDelayMs: 9 };
  vi.mocked(runToolThrottled).mockClear();
  dockerDriver({} as ContainerContext, options).tidy({ containerId: "c", info: {} } as AgentTask);
  vi.advanceTimersByTime(8);
  expect(runToolThrottled).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(runToolThrottled).toHaveBeenCalledExactlyOnceWith("d", ["rm", "-f", "-v", "mesos-c"], {});
});
