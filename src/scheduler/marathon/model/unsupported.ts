/**
 * What the original's definitions can say and this Marathon and its agents cannot do. An app that relies on such a field
 * is refused with what to write instead; a field that nothing depends on is told as a warning. A field that stands
 * neither here nor in a parser is told as unknown (json-reader.ts): none is lost in silence.
 */

const noSecrets = "Feature secrets is not enabled: this Marathon has no store for secrets";
const registryAccess = "fetch an archive that holds .docker/config.json: docker pull finds it in the sandbox";

export const ofApp = {
  secrets: `${noSecrets}; write the value into env`,
  residency: "persistent volumes are not supported, and residency is about nothing else",
  resourceLimits: "limits beyond what an app asks for are not supported: raise cpus and mem",
  storeUrls: "the artifact store is gone: write the URLs into fetch",
  tty: 'a terminal needs a Docker image: write {"key": "tty", "value": "true"} into container.docker.parameters',
} as const;

export const idleOfApp = {
  check: "has no effect: only healthChecks and readinessChecks are run",
  executorResources: "has no effect: a task needs no executor of its own",
} as const;

export const ofContainer = {
  appc: "AppC images are not supported: name a Docker image, container.docker.image",
  linuxInfo:
    "not supported: write what docker run takes into container.docker.parameters, " +
    'as {"key": "shm-size", "value": "64m"} or {"key": "security-opt", "value": "seccomp=unconfined"}',
} as const;

export const ofDocker = {
  credential: `must be empty; ${registryAccess}`,
  pullConfig: `${noSecrets}; ${registryAccess}`,
} as const;

export const idleParameters: ReadonlyMap<string, string> = new Map([
  ["name", "has no effect: an agent names its containers itself; give other apps a host name or a port"],
  ["detach", "has no effect: a task ends when its container does"],
  ["help", "has no effect: docker run would start no container"],
  ["restart", "has no effect: Marathon starts another instance when one ends"],
]);

export const ofVolume = {
  persistent:
    "persistent volumes are not supported: write a hostPath, and a constraint that keeps the app on its host, " +
    'as ["hostname", "CLUSTER", "NAME"]',
  external:
    "Feature external_volumes is not enabled: write what docker run takes into container.docker.parameters, " +
    'as {"key": "volume-driver", "value": "rexray"} and {"key": "volume", "value": "NAME:/path"}',
  secret: `${noSecrets}; fetch a file instead`,
} as const;

export const secretInEnvironment =
  "use of secret-references in the environment requires the secrets feature to be enabled, which is not here: " +
  "write the value itself";

/** What is written where a container needs an image of its own. */
export const needsImage = "needs a container with a Docker image: write container.docker.image";
