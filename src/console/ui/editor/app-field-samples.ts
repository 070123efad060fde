/**
 * Every field of an app definition with a sample value, for completion in the JSON editor. "|" separates alternative
 * values.
 */
import type { JsonObject } from "../../shared/definition.ts";

const ports = { name: "http", protocol: "tcp|udp|udp,tcp", labels: {} } as const;
const resourceLimits = { cpus: 1, mem: 512 } as const;

export const appFieldSamples: JsonObject = {
  id: "/group/name",
  cmd: "exec serve",
  args: ["serve"],
  user: "nobody",
  env: {},

  instances: 1,
  cpus: 0.1,
  mem: 32,
  resourceLimits,
  disk: 0,
  gpus: 0,
  container: {
    type: "DOCKER|MESOS",
    docker: {
      image: "nginx",
      forcePullImage: false,
      privileged: false,
      pullConfig: { secret: "registry" },
      parameters: [{ key: "memory-swap", value: "0" }],
    },
    volumes: [
      {
        containerPath: "/data",
        hostPath: "/data",
        mode: "RW|RO",
        persistent: { size: 512 },
        groupVolume: { name: "uploads", subPath: "images", noCopy: true },
        external: { name: "data", provider: "dvdi", options: {} },
        secret: "key",
        fileMode: "0400",
        owner: "1000:1000",
      },
    ],
    portMappings: [{ containerPort: 80, hostPort: 0, servicePort: 0, ...ports, networkNames: ["blue"] }],
  },
  networks: [{ mode: "host|container/bridge|container", name: "blue", labels: {} }],
  portDefinitions: [{ port: 0, ...ports }],
  requirePorts: false,
  healthChecks: [
    {
      protocol: "HTTP|HTTPS|TCP|COMMAND|MESOS_HTTP|MESOS_HTTPS|MESOS_TCP",
      path: "/",
      portIndex: 0,
      port: 80,
      command: { value: "true" },
      gracePeriodSeconds: 300,
      intervalSeconds: 60,
      timeoutSeconds: 20,
      maxConsecutiveFailures: 3,
      delaySeconds: 15,
      ignoreHttp1xx: false,
    },
  ],
  readinessChecks: [
    {
      name: "ready",
      protocol: "HTTP|HTTPS",
      path: "/",
      portName: "http",
      intervalSeconds: 30,
      timeoutSeconds: 10,
      httpStatusCodesForReady: [200],
      preserveLastResponse: false,
    },
  ],
  upgradeStrategy: {
    minimumHealthCapacity: 1,
    maximumOverCapacity: 1,
    deadlineSeconds: 0,
    maxFailures: 0,
    onFailure: "rollback|hold|suspend",
    drainSeconds: 60,
    canary: { instances: 1, holdSeconds: 300 },
  },
  unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
  restartPolicy: "always|on-failure|never",
  runToCompletion: true,
  autoscale: { min: 2, max: 10, cpus: 0.5, requests: 100, shrinkAfterSeconds: 300 },
  killSelection: "YOUNGEST_FIRST|OLDEST_FIRST",
  constraints: [["hostname", "UNIQUE"]],
  dependencies: ["/db"],
  fetch: [
    { uri: "https://example.com/x.tgz", extract: true, executable: false, cache: false, destPath: "x" },
  ],
  labels: {},
  acceptedResourceRoles: ["*"],
  backoffSeconds: 1,
  backoffFactor: 1.15,
  maxLaunchDelaySeconds: 300,
  taskKillGracePeriodSeconds: 3,
  role: "*",
  secrets: {},
  internal: false,
  groupNetwork: false,
  preDeploy: { cmd: "migrate", args: ["migrate"], timeoutSeconds: 600, cpus: 0.1, mem: 32, resourceLimits },
};
