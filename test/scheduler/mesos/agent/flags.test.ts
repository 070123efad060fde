/** How an agent's flags become options, and the errors for invalid ones. */
import { expect, test } from "vitest";
import { readDaemonConfiguration } from "../../../../src/scheduler/daemon-configuration.ts";
import { agentSpec } from "../../../../src/scheduler/mesos/agent/flags.ts";
import { optionsOf } from "../../../../src/scheduler/mesos/agent/main.ts";

const options = (words: string) =>
  optionsOf(
    readDaemonConfiguration(agentSpec, { argv: words.split(/\s+/), env: {}, etc: "/nonexistent" }).values,
  );

test("the agent's command-line flags are parsed into the corresponding agent options", () => {
  const logs = { maxBytes: 10_485_760, olderFiles: 4 };
  expect(
    options(`--ip=10.0.0.1 --advertise_ip=10.0.0.2 --hostname=s1 --allowed_hosts=a,b --port=2 --advertise_port=1
    --work_dir=/w --log_dir=/l --resources=cpus:3 --attributes=rack:r --reconfiguration_policy=additive
    --containerizers=docker --docker=/d --docker_remove_delay=4secs --docker_pull_timeout=5secs --docker_stop_timeout=12secs
    --docker_config={"auths":{"h":{"auth":"x"}}} --cgroups_hierarchy=/h --cgroups_root=r --cgroups_enable_cfs
    --frameworks_home=/f --executor_environment_variables={"A":"b"} --fetcher_stall_timeout=6secs --gc_delay=7secs
    --gc_disk_headroom=0.8 --registration_backoff_factor=9secs --executor_shutdown_grace_period=11secs --no-switch_user`),
  ).toEqual({
    bindIp: "10.0.0.1",
    ip: "10.0.0.2",
    hostname: "s1",
    allowedHosts: ["a", "b"],
    port: 2,
    advertisePort: 1,
    workDir: "/w",
    logDir: "/l",
    resources: "cpus:3",
    attributes: "rack:r",
    reconfigurationPolicy: "additive",
    containerizers: ["docker"],
    docker: {
      docker: "/d",
      cfsQuota: true,
      removeDelayMs: 4_000,
      pullTimeoutMs: 5_000,
      logins: { h: { auth: "x" } },
    },
    imageGc: { delayMs: 604_800_000, excluded: [], headroom: 0.15, intervalMs: 300_000, isEnabled: true },
    cgroups: { hierarchy: "/h", root: "r", cfsQuota: true },
    switchUser: false,
    frameworksHome: "/f",
    executorEnvironment: { A: "b" },
    fetchStallTimeoutMs: 6_000,
    logLimits: { stdout: logs, stderr: logs },
    gcDelayMs: 7_000,
    gcDiskHeadroom: 0.8,
    registrationBackoffMs: 9_000,
    settings: {
      killGraceMs: 11_000,
      dockerGraceMs: 12_000,
      registrationTimeoutMs: 60_000,
      reregistrationTimeoutMs: 30_000,
      recoveryTimeoutMs: 900_000,
    },
  });
});

test.each([
  ["cgroups cgroups/all cgroups/blkio cgroups/cpu cgroups/cpuset cgroups/hugetlb cgroups/mem", true],
  ["cgroups/net_prio cgroups/perf_event", true],
  ["docker/runtime docker/volume filesystem/linux filesystem/posix disk/du", true],
  ["volume/host_path volume/image volume/sandbox_path posix/disk", true],
  ["posix posix/cpu posix/mem process docker/runtime,posix/mem", false],
])(
  "only the posix and process isolators turn cgroup limits off (isolators, each tried separately: %s; limits on: %s)",
  (names, limits) => {
    for (const name of names.split(" "))
      expect(options(`--isolation=${name}`).cgroups !== undefined, name).toBe(limits);
  },
);

test.each([
  ["containerizers", "rkt", "use a value like --containerizers=mesos"],
  ["reconfiguration_policy", "x", "use a value like --reconfiguration_policy=any"],
  ["docker_config", "[]", "use a value like --docker_config=/root/.docker/config.json"],
  [
    "executor_environment_variables",
    "[]",
    'use a value like --executor_environment_variables={"LANG":"C.UTF-8"}',
  ],
  ["container_logger", "x", "--container_logger=org_apache_mesos_LogrotateContainerLogger"],
  ["advertise_port", "0", "remove the flag, or set it to a value that other hosts can reach"],
  ["advertise_ip", "::", "remove the flag, or set it to a value that other hosts can reach"],
])("--%s=%s is rejected with the flag's name and the fix: %s", (flag, value, fix) => {
  expect(() => options(`--${flag}=${value}`)).toThrow(
    expect.objectContaining({ code: "bad-flag", obstacle: { flag }, fix }),
  );
});

test("the flag sources and the ignored, warned-about and rejected Mesos flags match the snapshot", async () => {
  const { flags: _flags, summary: _summary, ...rest } = agentSpec;
  const lines = Object.entries(rest).map(([name, value]) => `${name} ${JSON.stringify(value)}\n`);
  await expect(lines.join("")).toMatchFileSnapshot("../../../golden/mesos/agent-flags.txt");
});
