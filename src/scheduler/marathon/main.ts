/** Entry point of the `marathon` process: parses the flags, starts Marathon, and shuts down cleanly on SIGTERM. */

import { readFileSync } from "node:fs";
import { hostname as osHostname } from "node:os";
import type { JsonObject } from "../../base/data/json.ts";
import { ProvisionError } from "../../base/errors/errors.ts";
import { systemErrorDescription } from "../../base/errors/system-error.ts";
import type { FlagValues } from "../daemon-spec.ts";
import { defaultPorts } from "../default-ports.ts";
import { HostTls } from "../host-tls.ts";
import { normalizeHostName } from "../ingress-host-names.ts";
import { isRole } from "../mesos/protocol/framework.ts";
import { checkHostFlag } from "../mesos/protocol/host-name.ts";
import { schedulerEventSchema } from "../mesos/protocol/scheduler-event.ts";
import { taskInfoSchema } from "../mesos/protocol/task.ts";
import { precompileSchemas } from "../mesos/protocol/wire.ts";
import { type DaemonEnvironment, type DaemonProcess, logToStderr, runDaemon } from "../run-daemon.ts";
import type { Store } from "../store.ts";
import { readZooKeeperFlag } from "../zookeeper/zookeeper-flag.ts";
import { ZooKeeperStore } from "../zookeeper/zookeeper-store.ts";
import { isCallbackUrl } from "./api/events-routes.ts";
import type { MasterDetector } from "./driver/scheduler-driver.ts";
import { type marathonFlags, marathonSpec } from "./flags.ts";
import {
  statePath,
  type ZooKeeperLeadership,
  type ZooKeeperLeadershipOptions,
  zookeeperLeadership,
} from "./leadership.ts";
import { type MarathonOptions, marathonVersion, runMarathon } from "./marathon.ts";
import { fixedMaster, masterInZooKeeper } from "./master-detector.ts";

type Flags = FlagValues<typeof marathonFlags>;

export const marathonMain = (argv: readonly string[], env: DaemonEnvironment): Promise<number> =>
  runDaemon({
    spec: marathonSpec,
    version: marathonVersion,
    argv,
    env,
    check: (values) => {
      readZooKeeperFlag("zk", values.zk);
      optionsFromFlags(values, {});
      if (values.master.startsWith("zk://")) readZooKeeperFlag("master", values.master);
      else detectorOf(values.master).close();
    },
    start: async ({ values, shown }, daemon) => {
      const address = readZooKeeperFlag("zk", values.zk);
      const options = optionsFromFlags(values, shown);
      const tls = HostTls.in(values.tls_dir);
      precompileSchemas(schedulerEventSchema, taskInfoSchema);
      const detector = detectorOf(values.master, tls);
      daemon.onEnd(() => detector.close());
      await serve(
        { ...options, detector, tls },
        { address, sessionTimeoutMs: values.zk_session_timeout },
        daemon,
      );
    },
  });

/** The ZooKeeper session opens only once our address is known. The store uses the same session. */
async function serve(
  options: Omit<MarathonOptions, "leadership" | "store" | "log">,
  zookeeper: Pick<ZooKeeperLeadershipOptions, "address" | "sessionTimeoutMs">,
  { onEnd, end }: DaemonProcess,
): Promise<void> {
  let session: ZooKeeperLeadership | undefined;
  const { stop } = await runMarathon({
    ...options,
    leadership: (self) => {
      const opened = zookeeperLeadership({ ...zookeeper, self, tls: options.tls, log: logToStderr });
      session = opened;
      onEnd(() => opened.close());
      return opened.leadership;
    },
    store: lazyStore(() => {
      if (session === undefined) throw new Error("the store is used before the election");
      return session;
    }),
    log: logToStderr,
    // The service manager restarts the process.
    onAbdicated: () => end("it gave up its leadership"),
  });
  onEnd(stop);
}

function lazyStore(zookeeper: () => ZooKeeperLeadership): Store {
  let store: ZooKeeperStore | undefined;
  const getStore = (): ZooKeeperStore => {
    const { client, ownPath } = zookeeper();
    store ??= new ZooKeeperStore({ client, root: statePath, guard: ownPath });
    return store;
  };
  return {
    get: (key) => getStore().get(key),
    list: (key) => getStore().list(key),
    commit: (operations) => getStore().commit(operations),
  };
}

type FlagOptions = Omit<MarathonOptions, "detector" | "leadership" | "store" | "log">;

export function optionsFromFlags(flags: Flags, shown: JsonObject): FlagOptions {
  checkHostFlag("hostname", flags.hostname);
  const hostname = flags.hostname ?? osHostname();
  const principal = flags.mesos_authentication_principal;
  const { local_port_min: min, local_port_max: max, mesos_role: role } = flags;
  if (min > max)
    throw badFlag(
      "local_port_min",
      `${min} is above local_port_max, ${max}`,
      "--local_port_min=10000 --local_port_max=20000",
    );
  if (role !== undefined && !isRole(role))
    throw badFlag(
      "mesos_role",
      `"${role}" is not a valid role name`,
      "use a name without spaces, such as --mesos_role=web",
    );
  const apiHost = apiHostOf(flags);
  return {
    apiHost,
    bindIp: flags.http_address,
    port: flags.http_port,
    hostname,
    pages: {
      hosts: [hostname, osHostname(), ...(flags.allowed_hosts ?? []), ...(apiHost ? [apiHost] : [])],
      readers: flags.access_control_allow_origin,
    },
    framework: {
      user: flags.mesos_user,
      name: flags.framework_name,
      role: flags.mesos_role,
      failover_timeout: flags.failover_timeout,
      checkpoint: flags.checkpoint,
      webui_url: flags.webui_url,
      capabilities: [{ type: "PARTITION_AWARE" }, { type: "TASK_KILLING_STATE" }],
      principal,
    },
    secretsKeyFile: flags.secrets_key_file,
    backupSettingsFile: flags.backup_settings_file,
    registrySettingsFile: flags.registry_settings_file,
    databaseSettingsFile: flags.database_settings_file,
    monitoringSettingsFile: flags.monitoring_settings_file,
    mesosCredentials: mesosCredentialsOf(flags),
    httpCredentials: httpCredentialsOf(flags),
    settings: {
      declineMs: flags.decline_offer_duration,
      launchTimeoutMs: flags.task_launch_timeout,
      reconcileIntervalMs: flags.reconciliation_interval,
      drainMs: flags.drain_time,
      drainTimeoutSeconds: flags.drain_timeout,
      maxRunningDeployments: flags.max_running_deployments,
      deadlineSeconds: flags.deployment_deadline,
      maxFailures: flags.deployment_max_failures,
      maxVersions: flags.zk_max_versions,
      servicePortMin: flags.local_port_min,
      servicePortMax: flags.local_port_max,
      role: flags.mesos_role,
      acceptedResourceRoles: acceptedRolesOf(flags),
      defaultNetworkName: flags.default_network_name,
      omitsDefaultRoles: flags.omit_default_roles,
      isUpstreamMesos: flags.upstream_mesos,
      networkObstacle: flags.network_obstacle,
      tunnelPort: flags.network_obstacle ? undefined : flags.tunnel_port,
      rebalancesAutomatically: flags.rebalance,
      rebalanceDelayMs: flags.rebalance_delay * 1000,
    },
    info: {
      marathonConfig: shown,
      zookeeperConfig: { zk: shown.zk ?? "", zk_session_timeout: flags.zk_session_timeout },
      httpConfig: { http_port: flags.http_port },
      acceptsCallbacks: flags.event_subscriber === "http_callback",
      callbackUrls: flags.event_subscriber === "http_callback" ? callbackUrlsOf(flags) : [],
    },
  };
}

function apiHostOf({ ingress_api_host: host, tls_dir: tlsDirectory }: Flags): string | undefined {
  if (!host) return undefined;
  if (normalizeHostName(host) !== host || host.startsWith("*"))
    throw badFlag(
      "ingress_api_host",
      `"${host}" is not a lower-case host name`,
      "--ingress_api_host=deploy.example.com",
    );
  if (!tlsDirectory) throw badFlag("ingress_api_host", "logins need TLS", "set tls_dir, or remove this flag");
  return host;
}

function acceptedRolesOf({ default_accepted_resource_roles: roles, mesos_role: own }: Flags) {
  const unknownRole = roles?.find((role) => role !== "*" && role !== own);
  if (unknownRole === undefined) return roles;
  const state = `Marathon receives no offers for role "${unknownRole}"`;
  throw badFlag("default_accepted_resource_roles", state, `--mesos_role=${unknownRole}`);
}

function callbackUrlsOf({ http_endpoints: urls = [] }: Flags): readonly string[] {
  const wrong = urls.find((url) => !isCallbackUrl(url));
  if (wrong === undefined) return urls;
  throw badFlag(
    "http_endpoints",
    `"${wrong}" is not a valid address`,
    "--http_endpoints=http://HOST:PORT/PATH",
  );
}

function mesosCredentialsOf(flags: Flags): string | undefined {
  const { mesos_authentication_principal: principal, mesos_authentication_secret_file: file } = flags;
  if (flags.mesos_authentication && principal === undefined)
    throw badFlag("mesos_authentication", "no principal is set", "--mesos_authentication_principal=NAME");
  const secret = flags.mesos_authentication_secret ?? (file === undefined ? undefined : secretIn(file));
  return principal === undefined || secret === undefined ? undefined : `${principal}:${secret}`;
}

function secretIn(file: string): string {
  try {
    return readFileSync(file, "utf8").trim();
  } catch (cause) {
    throw new ProvisionError({
      code: "missing-file",
      action: "read the secret of mesos_authentication_secret_file",
      state: `the file "${file}" cannot be read: ${systemErrorDescription(cause)}`,
      cause,
    });
  }
}

function httpCredentialsOf({ http_credentials: text, http_realm: realm }: Flags) {
  if (text === undefined) return undefined;
  const [, user, password] = /^([^:]+):(.+)$/s.exec(text) ?? [];
  if (user === undefined || password === undefined)
    throw badFlag(
      "http_credentials",
      "the value is not in the form user:password",
      "--http_credentials=USER:PASSWORD",
    );
  return { user, password, realm };
}

const badFlag = (flag: string, state: string, fix: string): ProvisionError =>
  new ProvisionError({
    code: "bad-flag",
    action: `read flag "${flag}" of marathon`,
    obstacle: { flag },
    state,
    fix,
  });

export function detectorOf(master: string, tls?: HostTls): MasterDetector {
  if (master.startsWith("zk://"))
    return masterInZooKeeper(readZooKeeperFlag("master", master), tls, logToStderr);
  const url = URL.parse(master.includes("://") ? master : `http://${master}`);
  if (url === null || url.hostname === "") {
    throw new ProvisionError({
      code: "bad-flag",
      action: 'read flag "master" of marathon',
      obstacle: { flag: "master" },
      state: `"${master}" is not a valid address`,
      why: "zk://host:port,…/path, or host:port of a master",
    });
  }
  return fixedMaster({ host: url.hostname, port: url.port === "" ? defaultPorts.master : Number(url.port) });
}
