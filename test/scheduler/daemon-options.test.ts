import { writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { describe, expect, test } from "vitest";
import { readDaemonConfiguration } from "../../src/scheduler/daemon-configuration.ts";
import type { DaemonSpec, FlagSet } from "../../src/scheduler/daemon-spec.ts";
import { marathonSpec } from "../../src/scheduler/marathon/flags.ts";
import { detectorOf, optionsFromFlags as marathonOptions } from "../../src/scheduler/marathon/main.ts";
import { agentSpec } from "../../src/scheduler/mesos/agent/flags.ts";
import { optionsOf as agentOptions } from "../../src/scheduler/mesos/agent/main.ts";
import { masterSpec } from "../../src/scheduler/mesos/master/flags.ts";
import { settingsOf } from "../../src/scheduler/mesos/master/main.ts";
import {
  decodeMasterInfo,
  encodeMasterInfo,
  masterHostPort,
  masterInfo,
} from "../../src/scheduler/mesos/protocol/master-info.ts";
import { addressesOf, fixedMasterInfo } from "../../src/scheduler/mesos/shared/addresses.ts";
import { parseZooKeeperAddress } from "../../src/scheduler/zookeeper/connect-string.ts";
import { temporaryDirectory } from "./disk-helpers.ts";

const read = <Flags extends FlagSet>(spec: DaemonSpec<Flags>, argv: readonly string[]) =>
  readDaemonConfiguration(spec, { argv, env: {}, etc: "/nonexistent" });

describe("Marathon's flags", () => {
  const options = (...argv: string[]) => {
    const { values, shown } = read(marathonSpec, ["--master=h", ...argv]);
    return marathonOptions(values, shown);
  };
  const callbacks = ["--event_subscriber=http_callback", "--http_endpoints=http://h:1/a,http://h:2"];

  test.each([
    [["--checkpoint=False"], { framework: { checkpoint: false } }],
    [["--checkpoint=True"], { framework: { checkpoint: true } }],
    [["--http_credentials=ann:a:b"], { httpCredentials: { user: "ann", password: "a:b" } }],
    [["--mesos_authentication_principal=p", "--mesos_authentication_secret=s"], { mesosCredentials: "p:s" }],
    [["--mesos_authentication_principal=p"], { mesosCredentials: undefined, framework: { principal: "p" } }],
    [
      ["--mesos_role=web", "--default_accepted_resource_roles=*,web"],
      { settings: { role: "web", acceptedResourceRoles: ["*", "web"] } },
    ],
    [callbacks, { info: { acceptsCallbacks: true, callbackUrls: ["http://h:1/a", "http://h:2"] } }],
    [[...callbacks, "--event_subscriber=none"], { info: { acceptsCallbacks: false, callbackUrls: [] } }],
    [
      ["--hostname=m1", "--allowed_hosts=a,b"],
      { hostname: "m1", pages: { hosts: ["m1", expect.any(String), "a", "b"] } },
    ],
  ])("the arguments %j set Marathon's matching options", (argv, wanted) => {
    expect(options(...argv)).toMatchObject(wanted);
  });

  test.each([
    [["--mesos_role=a b"], '"a b" is not a valid role name'],
    [["--ingress_api_host=https://a.example.com", "--tls_dir=/tls"], "is not a lower-case host name"],
    [["--ingress_api_host=a.example.com"], "logins need TLS"],
    [["--local_port_min=30000"], "30000 is above local_port_max"],
    [["--http_credentials=ann"], "the value is not in the form user:password"],
    [
      ["--default_accepted_resource_roles=*,db", "--mesos_role=web"],
      'Marathon receives no offers for role "db"',
    ],
    [["--mesos_authentication"], "no principal is set"],
    [
      ["--event_subscriber=http_callback", "--http_endpoints=http://h/,ftp://h/"],
      '"ftp://h/" is not a valid address',
    ],
    [
      ["--mesos_authentication_principal=p", "--mesos_authentication_secret_file=/nonexistent/s"],
      "cannot be read",
    ],
  ])("Marathon rejects the arguments %j", (argv, state) => {
    expect(() => options(...argv)).toThrow(state);
  });

  test.each([
    ["h", { host: "h", port: 5050 }],
    ["h:5051", { host: "h", port: 5051 }],
    ["http://h:5052/", { host: "h", port: 5052 }],
  ])("--master=%s is parsed into a host and port", (master, current) => {
    expect(detectorOf(master).current).toEqual(current);
  });

  test("the service port range may hold a single port", () => {
    const { settings } = options("--local_port_min=10000", "--local_port_max=10000");
    expect(settings).toMatchObject({ servicePortMin: 10_000, servicePortMax: 10_000 });
  });

  test.each(["http_credentials", "mesos_authentication_secret"])(
    "the value of --%s is never shown",
    (flag) => {
      expect(JSON.stringify(options(`--${flag}=ann:s3cret`).info)).not.toContain("s3cret");
    },
  );

  test("each flag sets its own option", () => {
    const words = `http_address=10.0.0.1 http_port=1 access_control_allow_origin=http://ui mesos_user=ann framework_name=f
      mesos_role=web failover_timeout=2 webui_url=http://proxy decline_offer_duration=3 task_launch_timeout=4
      reconciliation_interval=5 drain_time=6 drain_timeout=14 max_running_deployments=7 deployment_deadline=8 deployment_max_failures=9
      zk_max_versions=10 local_port_min=11 local_port_max=12 default_network_name=net zk=zk://u:pw@z/m
      omit_default_roles network_obstacle=why rebalance rebalance_delay=15 zk_session_timeout=13 http_realm=r http_credentials=u:p`;
    expect(options(...words.split(/\s+/).map((word) => `--${word}`))).toEqual({
      secretsKeyFile: "/etc/marathon/secrets.key",
      backupSettingsFile: "/etc/marathon/backup.json",
      monitoringSettingsFile: "/etc/marathon/monitoring.json",
      databaseSettingsFile: "/etc/provision/database/marathon.json",
      registrySettingsFile: "/etc/provision/registry/marathon.json",
      bindIp: "10.0.0.1",
      port: 1,
      hostname: hostname(),
      pages: { hosts: [hostname(), hostname()], readers: ["http://ui"] },
      framework: {
        user: "ann",
        name: "f",
        role: "web",
        failover_timeout: 2,
        checkpoint: true,
        webui_url: "http://proxy",
        capabilities: [{ type: "PARTITION_AWARE" }, { type: "TASK_KILLING_STATE" }],
      },
      httpCredentials: { user: "u", password: "p", realm: "r" },
      settings: {
        declineMs: 3,
        launchTimeoutMs: 4,
        reconcileIntervalMs: 5,
        drainMs: 6,
        drainTimeoutSeconds: 14,
        maxRunningDeployments: 7,
        deadlineSeconds: 8,
        maxFailures: 9,
        maxVersions: 10,
        servicePortMin: 11,
        servicePortMax: 12,
        role: "web",
        omitsDefaultRoles: true,
        networkObstacle: "why",
        rebalancesAutomatically: true,
        rebalanceDelayMs: 15_000,
        isUpstreamMesos: false,
        defaultNetworkName: "net",
      },
      info: {
        marathonConfig: expect.objectContaining({ mesos_user: "ann" }),
        zookeeperConfig: { zk: "zk://…@z/m", zk_session_timeout: 13 },
        httpConfig: { http_port: 1 },
        acceptsCallbacks: true,
        callbackUrls: [],
      },
    });
  });

  test("the Mesos secret can come from a file, and --mesos_authentication_secret overrides that file", () => {
    const file = `${temporaryDirectory()}/secret`;
    writeFileSync(file, "filed\n");
    const argv = ["", "_principal=p", `_secret_file=${file}`].map((end) => `--mesos_authentication${end}`);
    expect(options(...argv).mesosCredentials).toBe("p:filed");
    expect(options(...argv, "--mesos_authentication_secret=said").mesosCredentials).toBe("p:said");
  });

  test.each([
    ...[":pw", "ann:", ":a:b"].map((text) => [
      `--http_credentials=${text}`,
      "form user:password",
      "--http_credentials=USER:PASSWORD",
    ]),
    [
      "--local_port_min=20001",
      "20001 is above local_port_max, 20000",
      "--local_port_min=10000 --local_port_max=20000",
    ],
    ["--default_accepted_resource_roles=a,b", `"a"`, "--mesos_role=a"],
    ["--http_endpoints=xhttp://a,b", `"xhttp://a"`, "--http_endpoints=http://HOST:PORT/PATH"],
  ])("%s is rejected with a suggested fix", (word, state, fix) => {
    expect(() => options(word)).toThrow(
      expect.objectContaining({ message: expect.stringContaining(state), fix }),
    );
  });

  test("a master address without a host is rejected", () => {
    expect(() => detectorOf("file:///m")).toThrow('"file:///m" is not a valid address');
    expect(() => detectorOf("http://")).toThrow('"http://" is not a valid address');
  });
});

describe("an agent's flags", () => {
  const options = (...argv: string[]) => agentOptions(read(agentSpec, argv).values);
  test.each([
    [["--containerizers=docker, mesos,"], { containerizers: ["docker", "mesos"] }],
    [["--isolation=posix/cpu,posix/mem"], { cgroups: undefined }],
    [["--isolation=posix/cpu,cgroups/mem", "--cgroups_root=r"], { cgroups: { root: "r" } }],
    [['--executor_environment_variables={"A": 1}'], { executorEnvironment: { A: "1" } }],
    [["--ip=10.0.0.1"], { bindIp: "10.0.0.1", ip: "10.0.0.1" }],
    [["--ip=10.0.0.1", "--advertise_ip=1.2.3.4"], { bindIp: "10.0.0.1", ip: "1.2.3.4" }],
    [["--ip=10.0.0.1", "--no-hostname_lookup"], { hostname: "10.0.0.1" }],
    [["--ip=10.0.0.1", "--no-hostname_lookup", "--hostname=a1"], { hostname: "a1" }],
  ])("the arguments %j set the agent's matching options", (argv, wanted) => {
    expect(options(...argv)).toMatchObject(wanted);
  });

  test.each([
    [["--containerizers=rkt"], '"rkt" is not one of mesos, docker'],
    [["--resources=cpus"], 'read flag "resources" of mesos-slave'],
    [["--executor_environment_variables=[1]"], "not a JSON object"],
    [['--executor_environment_variables={"A":"\\u0000"}'], "not a JSON object"],
    [['--executor_environment_variables={"A\\u0000":""}'], "not a JSON object"],
    [['--executor_environment_variables={"":"x"}'], "not a JSON object"],
    [['--executor_environment_variables={"A=B":"x"}'], "not a JSON object"],
    [["--reconfiguration_policy=none"], '"none" is not one of any, additive, equal'],
  ])("an agent rejects the arguments %j", (argv, state) => {
    expect(() => options(...argv)).toThrow(state);
  });

  test.each(["docker_config", "executor_environment_variables"])(
    "the value of --%s is never shown",
    (flag) => {
      expect(JSON.stringify(read(agentSpec, [`--${flag}={"A":"hunter2"}`]).shown)).not.toContain("hunter2");
    },
  );

  test.each(["resources", "docker_config", "executor_environment_variables", "modules"])(
    "--%s may be the path of a file",
    (flag) => {
      expect(() => read(agentSpec, [`--${flag}=/nonexistent/file`])).toThrow("/nonexistent/file");
    },
  );

  test("--master is a host with or without a port", () => {
    expect(fixedMasterInfo("h")).toMatchObject({ hostname: "h", port: 5050 });
    expect(fixedMasterInfo("master@h:1")).toMatchObject({ hostname: "h", port: 1 });
    expect(() => fixedMasterInfo("h:x")).toThrow('"h:x" is not a valid master address');
  });
});

describe("a master's --weights flag", () => {
  const weights = (text: string) => settingsOf(read(masterSpec, [`--weights=${text}`]).values).roleWeights;
  test("is parsed into a weight for each role", () => {
    expect(weights("a=2, b = 0.5,")).toEqual({ a: 2, b: 0.5 });
  });
  test.each(["a", "a=0", "a=-1", "=2"])("the invalid value %s is rejected", (text) => {
    expect(() => weights(text)).toThrow("is not a valid role weight");
  });
});

test.each(["hostname", "advertise_ip"])(
  "a daemon does not start if --%s is not a valid host name",
  (flag) => {
    const flags = { hostname_lookup: true, [flag]: "slave 1" } as unknown as Parameters<
      typeof addressesOf
    >[0];
    expect(() => addressesOf(flags)).toThrow(
      `Cannot start with --${flag}: "slave 1" is not a valid host name`,
    );
  },
);

test.each(["--agent_ping_timeout=0secs", "--max_agent_ping_timeouts=0"])("a master rejects %s", (flag) => {
  expect(() => settingsOf(read(masterSpec, [flag]).values)).toThrow("every agent time out");
});

test.each([
  [["--ip=localhost"], "localhost"],
  [["--advertise_ip=m1.example.com"], "m1.example.com"],
  [["--ip=fd00::5"], "fd00::5"],
  [["--ip=::"], expect.stringMatching(/^[1-9][\d.]+$/)],
  [["--ip="], expect.stringMatching(/^[1-9][\d.]+$/)],
])("a master started with %j advertises a usable address", (argv, host) => {
  const info = masterInfo({ ...addressesOf(read(masterSpec, argv).values), id: "M", port: 5050 });
  expect(masterHostPort(decodeMasterInfo(encodeMasterInfo(info)))).toEqual({ host, port: 5050 });
});

test.each([
  "--advertise_port=0",
  "--advertise_ip=0.0.0.0",
  "--advertise_ip=10.0.0.1:5050",
  "--hostname=m1:5050",
])("a master does not start with an unreachable advertised address: %s", (flag) => {
  expect(() => addressesOf(read(masterSpec, [flag]).values)).toThrow("Cannot start with --");
});

test.each(["m 1", "http://m1/", "m1:8080"])(
  "Marathon does not start with the invalid host name %s",
  (name) => {
    const { values, shown } = read(marathonSpec, [`--hostname=${name}`]);
    expect(() => marathonOptions(values, shown)).toThrow("Cannot start with --hostname");
  },
);

test("invalid master and ZooKeeper addresses are rejected when they are parsed", () => {
  expect(() => fixedMasterInfo("h:99999")).toThrow("is not a valid master address");
  expect(() => parseZooKeeperAddress("zk://h/😀")).toThrow("is not a valid znode path");
  expect(parseZooKeeperAddress("zk://h/größe").path).toBe("/größe");
});
