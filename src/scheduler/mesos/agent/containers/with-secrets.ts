/** Adds secrets to a containerizer, which sees them as plain variables, host paths and registry logins. */

import { chmodSync, chownSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { isJsonObject, type JsonObject } from "../../../../base/data/json.ts";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { hasCode } from "../../../../base/errors/system-error.ts";
import { mayAffectDockerClient } from "../../../../base/process/docker-client-env.ts";
import { SecretMask } from "../../../../base/secrets/secret-mask.ts";
import {
  fillCommand,
  fillContainer,
  hasPlaceholder,
  usesPlaceholders,
} from "../../protocol/secret-placeholders.ts";
import type { CommandInfo, Secret, SecretFile, TaskInfo, Volume } from "../../protocol/task.ts";
import { bytesOf, describeSecret, secretsOf } from "../../protocol/task-secrets.ts";
import type { AgentTask } from "../agent-state.ts";
import { needsEnvFile } from "../docker/docker-command.ts";
import { registryCredentialsIn } from "../docker/docker-image.ts";
import type { ImageFiles } from "../docker/image-files.ts";
import type { ContainerOutcome } from "../events.ts";
import { linkIntoSandbox } from "../sandbox/sandbox-link.ts";
import type { SecretDirectories } from "./secret-directories.ts";
import type { ContainerDriver, PreparedCommand, PrepareOptions } from "./supervised-containerizer.ts";

const pairsSchema = z.array(z.tuple([z.string(), z.string()]));
type Pairs = z.infer<typeof pairsSchema>;
/**
 * The format of the file that stores a task's secret variables. Health checks need them for as long as the task runs,
 * even after an agent restart.
 */
const variablesSchema = z.object({ format: z.literal(1), task: pairsSchema, check: pairsSchema });
type Variables = z.infer<typeof variablesSchema>;
const variablesFile = "variables.json";

const hasSecrets = ({ info }: AgentTask): boolean => secretsOf(info).length > 0;

export const withSecrets = (driver: ContainerDriver, directories: SecretDirectories): ContainerDriver => ({
  ...driver,
  async prepare(preparation) {
    const { task } = preparation;
    if (!hasSecrets(task)) return await driver.prepare(preparation);
    return await prepare(driver, preparation, directories.create(task.containerId));
  },
  beside(task, framework, command) {
    const files = (): readonly string[] => secretFileTexts(task, directories);
    if (secretsOf({ ...task.info, container: undefined }).length === 0)
      return { ...driver.beside(task, framework, command), secrets: files };
    const stored = readVariables(task, directories);
    const secrets = (): readonly string[] => [
      ...[...stored.task, ...stored.check].map(([, value]) => value),
      ...files(),
    ];
    const values = new Map(stored.task);
    const info = { ...task.info, command: fillCommand(withValues(task.info.command, stored.task), values) };
    const filled = fillCommand(withValues(command, stored.check), values);
    return { ...driver.beside({ ...task, info }, framework, filled), secrets };
  },
  explain: async (task, exit, signal) => masked(await driver.explain(task, exit, signal), task, directories),
  salvage: async (task, signal) => masked(await driver.salvage(task, signal), task, directories),
  tidy(task) {
    try {
      driver.tidy(task);
    } finally {
      if (hasSecrets(task)) directories.remove(task.containerId);
    }
  },
});

const variablesPath = ({ containerId }: AgentTask, directories: SecretDirectories): string =>
  join(directories.pathOf(containerId), variablesFile);

const readVariables = (task: AgentTask, directories: SecretDirectories): Variables =>
  variablesSchema.parse(parseJson(readFileSync(variablesPath(task, directories), "utf8")));

/** Docker's errors quote its arguments. */
const maskOf = ({ task }: Variables): SecretMask =>
  new SecretMask(new Set(task.flatMap(([name, value]) => (hasPlaceholder(name) ? value : []))));

function masked(
  outcome: ContainerOutcome,
  task: AgentTask,
  directories: SecretDirectories,
): ContainerOutcome {
  // A reboot empties the tmpfs.
  if (!outcome.problem || !usesPlaceholders(task.info) || !existsSync(variablesPath(task, directories)))
    return outcome;
  return { ...outcome, problem: maskOf(readVariables(task, directories)).hide(outcome.problem) };
}

/** A larger secret file is no password or key, and masking it would delay the agent. */
const maxMaskedFileBytes = 16_384;

/** Returns the contents of a task's secret files. An archive holds the project's uploaded files, and is left out. */
const secretFileTexts = (
  { info, containerId }: AgentTask,
  directories: SecretDirectories,
): readonly string[] =>
  (info.container?.volumes ?? []).flatMap(({ source }, index) => {
    if (source?.secret === undefined || source.unpack !== undefined) return [];
    const file = join(directories.pathOf(containerId), `file-${index}`);
    return statSync(file).size > maxMaskedFileBytes ? [] : readFileSync(file, "utf8").trim();
  });

async function prepare(
  driver: ContainerDriver,
  preparation: PrepareOptions,
  directory: string,
): Promise<PreparedCommand> {
  const { task } = preparation;
  const given = task.infoWithSecrets ?? task.info;
  const variables = variablesOf(given);
  if (task.kind === "docker") checkDockerVariables(variables);
  writeFileSync(join(directory, variablesFile), JSON.stringify(variables), { mode: 0o600 });
  const volumes = (given.container?.volumes ?? []).map((volume, index) =>
    writeSecretFile(volume, join(directory, `file-${index}`)),
  );
  const values = new Map(variables.task);
  const container = fillContainer(task.info.container && { ...task.info.container, volumes }, values);
  const config = given.container?.docker?.config;
  const command = await driver.prepare({
    ...preparation,
    task: {
      ...task,
      info: {
        ...task.info,
        container,
        command: fillCommand(withValues(task.info.command, variables.task), values),
      },
    },
    secrets: { directory, logins: config && registryLogins(config), isInArguments: usesPlaceholders(given) },
  });
  for (const [index, { source, container_path: path }] of (given.container?.volumes ?? []).entries()) {
    if (source?.secret === undefined) continue;
    const file = { ...source.secret_file, hostPath: join(directory, `file-${index}`), path };
    if (task.kind !== "docker") await linkSecretFile(file, command);
    else if (source.secret_file !== undefined) await restrictSecretFile(file, command.image);
  }
  if (task.kind !== "docker") chmodSync(directory, 0o711);
  const rethrowMasked = (error: unknown): never => {
    if (error instanceof Error) error.message = maskOf(variables).hide(error.message);
    throw error;
  };
  const { finish } = command;
  return { ...command, finish: finish && (() => finish().catch(rethrowMasked)) };
}

interface WrittenFile extends SecretFile {
  readonly hostPath: string;
  /** The path as the task sees it. */
  readonly path: string;
}

/**
 * Sets the mode and owner of a command task's secret file, and links it into the sandbox. The mode must exclude the
 * host's other users, because they can reach the file.
 */
async function linkSecretFile(
  { hostPath, path, mode = 0o400, owner }: WrittenFile,
  command: PreparedCommand,
): Promise<void> {
  if (owner !== undefined || (mode & 0o077) !== 0)
    throw new Error(
      `Secret file ${path} needs a Docker image to have an owner, or a mode that admits other users`,
    );
  chmodSync(hostPath, mode);
  if (command.account !== undefined) chownSync(hostPath, command.account.uid, command.account.gid);
  await linkIntoSandbox(command, path, hostPath);
}

async function restrictSecretFile(
  { hostPath, path, mode, owner }: WrittenFile,
  image: ImageFiles | undefined,
): Promise<void> {
  const ids = owner === undefined ? image?.user : await image?.findUser(owner);
  if (ids === undefined)
    throw new Error(
      `The image has no user or group for the owner of secret file ${path} (${owner ?? "the container's user"}); use a name from its /etc/passwd, or a numeric UID:GID`,
    );
  if (mode !== undefined) chmodSync(hostPath, mode);
  try {
    chownSync(hostPath, ids.uid, ids.gid);
  } catch (cause) {
    if (!hasCode(cause, "EPERM")) throw cause;
    // Root can read the file whoever owns it.
    if (owner === undefined && ids.uid === 0) return;
    throw new Error(`The agent must run as root to give secret file ${path} to user ${ids.uid}:${ids.gid}`, {
      cause,
    });
  }
}

function writeSecretFile(volume: Volume, file: string): Volume {
  if (volume.source?.secret === undefined) return volume;
  writeFileSync(file, bytesOf(volume.source.secret));
  // Make the file world-readable, because an image may run as any user. The private parent directory keeps the host's
  // users out.
  chmodSync(file, 0o444);
  return { container_path: volume.container_path, host_path: file, mode: "RO" };
}

function variablesOf({ command, health_check }: TaskInfo): Variables {
  const pairsOf = (one: CommandInfo | undefined): Pairs =>
    (one?.environment?.variables ?? []).flatMap(
      ({ name, secret }): Pairs => (secret === undefined ? [] : [[name, bytesOf(secret).toString("utf8")]]),
    );
  const task = pairsOf(command);
  const inherited = new Map(task);
  return {
    format: 1,
    task,
    check: pairsOf(health_check?.command).filter(([name, value]) => inherited.get(name) !== value),
  };
}

/**
 * Fills in the command's secret variables from `pairs`. Omits a secret variable that is not in `pairs`, so that a
 * health check inherits the task's value.
 */
function withValues(command: CommandInfo | undefined, pairs: Pairs): CommandInfo {
  const values = new Map(pairs);
  const variables = (command?.environment?.variables ?? [])
    .filter(({ name, secret }) => secret === undefined || values.has(name))
    .map(({ name, value, secret }) => ({ name, value: secret === undefined ? value : values.get(name) }));
  return { ...command, environment: { variables } };
}

function checkDockerVariables({ task, check }: Variables): void {
  const [name] =
    [...task.filter((pair) => !needsEnvFile(pair)), ...check].find(([one]) => mayAffectDockerClient(one)) ??
    [];
  if (name !== undefined)
    throw new Error(
      `Secret variable ${name} would be visible in the docker command line; rename the variable or use a secret file`,
    );
}

const configSchema = z.record(z.string(), z.looseObject({}));

export function registryLogins(secret: Secret): JsonObject {
  try {
    const config = parseJson(bytesOf(secret).toString("utf8"));
    if (isJsonObject(config) && configSchema.safeParse(registryCredentialsIn(config)).success)
      return registryCredentialsIn(config);
  } catch (error) {
    // The parser's message quotes its input, so it must not be reported.
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw new Error(
    `${describeSecret(secret)} is not a Docker config.json; registry credentials must look like {"auths": {"HOST": {"auth": "..."}}}`,
  );
}
