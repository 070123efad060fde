import { expect, onTestFinished, test, vi } from "vitest";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import { taskEnvironment } from "../../../../../src/scheduler/mesos/agent/containers/task-environment.ts";
import type { FrameworkInfo } from "../../../../../src/scheduler/mesos/protocol/framework.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";

interface Case {
  readonly kind?: "docker";
  readonly network?: string;
  readonly given?: Record<string, string>;
  readonly framework?: Partial<FrameworkInfo>;
  readonly allocationRole?: string;
  readonly variables?: Record<string, string>;
}

function environment({ kind, network, given, framework, allocationRole, variables = {} }: Case) {
  const task = {
    frameworkId: "F",
    containerId: "c",
    directory: "/sandbox",
    kind: kind ?? "command",
    info: {
      name: "t",
      container: { docker: { network } },
      task_id: id("t"),
      agent_id: id("A"),
      resources: parseResources("cpus:1").toWire({ allocationRole }),
      command: {
        environment: { variables: Object.entries(variables).map(([name, value]) => ({ name, value })) },
      },
    },
  } as unknown as AgentTask;
  return taskEnvironment(
    task,
    { user: "u", name: "f", ...framework },
    { agentId: "A", endpoint: "10.0.0.7:5051", given },
  );
}

test.each<[string, Case, object]>([
  ["its sandbox", {}, { MESOS_SANDBOX: "/sandbox", MESOS_TASK_ID: "t", MESOS_CHECKPOINT: "0" }],
  ["its sandbox path inside the container", { kind: "docker" }, { MESOS_SANDBOX: "/mnt/mesos/sandbox" }],
  [
    "its framework's variables, which take precedence",
    { variables: { MESOS_TASK_ID: "own" } },
    { MESOS_TASK_ID: "own" },
  ],
  [
    "the variables configured on the agent",
    { given: { A: "1" } },
    { A: "1", PATH: expect.stringContaining("/usr/bin") },
  ],
  ["a PATH configured on the agent", { given: { PATH: "/x" } }, { PATH: "/x" }],
  [
    "the role of its resources",
    { allocationRole: "db", framework: { role: "web" } },
    { MESOS_ALLOCATION_ROLE: "db" },
  ],
  [
    "the role of its framework",
    { framework: { role: "web", checkpoint: true } },
    { MESOS_ALLOCATION_ROLE: "web", MESOS_CHECKPOINT: "1" },
  ],
  ["its host's address", {}, { LIBPROCESS_IP: "10.0.0.7", MESOS_CONTAINER_IP: "10.0.0.7" }],
  ["no role", {}, { MESOS_ALLOCATION_ROLE: "*" }],
])("a task's environment includes %s", (_what, task, seen) => {
  expect(environment(task)).toMatchObject(seen);
});

test("a task's environment has the agent's IPv6 address, the role of its resources, and an empty string for a variable without a value", () => {
  const resources = [{}, { allocation_info: {} }, { allocation_info: { role: "db" } }];
  const command = { environment: { variables: [{ name: "EMPTY" }] } };
  const task = { info: { task_id: id("t"), resources, command } } as AgentTask;
  const agent = {
    agentId: "A",
    endpoint: "fd00:1::2:5051",
    given: { EMPTY: "agent's", LIBPROCESS_IP: "given" },
  };
  expect(taskEnvironment(task, { user: "u", name: "f", checkpoint: false }, agent)).toMatchObject({
    MESOS_CONTAINER_IP: "fd00:1::2",
    LIBPROCESS_IP: "given",
    MESOS_ALLOCATION_ROLE: "db",
    MESOS_CHECKPOINT: "0",
    EMPTY: "",
  });
});

test("a Docker task gets no PATH from the agent, so the image's PATH applies", () => {
  expect(environment({ kind: "docker", given: { A: "1" } })).not.toHaveProperty("PATH");
});

test("a container on a bridge network does not get the host's address as MESOS_CONTAINER_IP", () => {
  expect(environment({ kind: "docker", network: "BRIDGE" })).not.toHaveProperty("MESOS_CONTAINER_IP");
  expect(environment({ kind: "docker", network: "HOST" })).toHaveProperty("MESOS_CONTAINER_IP", "10.0.0.7");
});

test("a task inherits the agent's locale variables, but not its other variables", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("LANG", "de_DE.UTF-8").stubEnv("LC_ALL", undefined).stubEnv("SECRET", "x");
  const seen = Object.entries(environment({})).filter(([name]) =>
    ["LANG", "LC_ALL", "SECRET"].includes(name),
  );
  expect(seen).toEqual([["LANG", "de_DE.UTF-8"]]);
});

test("a task's environment has only the Mesos and libprocess variables, and the agent's PATH, locale and time zone", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const passed = { PATH: "/p", LANG: "l", LC_ALL: "a", TZ: "UTC" };
  for (const [name, value] of Object.entries(passed)) vi.stubEnv(name, value);
  expect(environment({})).toEqual({
    ...passed,
    LIBPROCESS_IP: "10.0.0.7",
    LIBPROCESS_PORT: "0",
    MESOS_CONTAINER_IP: "10.0.0.7",
    MESOS_SANDBOX: "/sandbox",
    MESOS_DIRECTORY: "/sandbox",
    MESOS_CONTAINER_NAME: "mesos-c",
    MESOS_ALLOCATION_ROLE: "*",
    MESOS_FRAMEWORK_ID: "F",
    MESOS_EXECUTOR_ID: "t",
    MESOS_TASK_ID: "t",
    MESOS_SLAVE_ID: "A",
    MESOS_AGENT_ENDPOINT: "10.0.0.7:5051",
    MESOS_CHECKPOINT: "0",
    MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: "5secs",
    MESOS_RECOVERY_TIMEOUT: "15mins",
  });
  expect(environment({ given: {} })["PATH"]).toBe(
    "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
  );
  expect(environment({ kind: "docker" })["MESOS_DIRECTORY"]).toBe("/sandbox");
});
