/** `provision decommission HOST…`: moves the tasks off hosts and removes the hosts from the cluster. */

import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import {
  markDecommissionedGone,
  withDrainedAgents,
} from "../../../cluster/operations/maintenance/agent-maintenance.ts";
import { planStopOrRestart } from "../../../cluster/operations/maintenance/restart-order.ts";
import { refuseIfDatabasesNeed } from "../../../cluster/operations/reboot/database-plan.ts";
import type { HostReport } from "../../../cluster/probe/cluster-report.ts";
import { keptOnDecommission, services } from "../../../cluster/services/services.ts";
import { matchPattern } from "../../../provisioning/inventory/match-pattern.ts";
import { databaseAccess } from "../../cluster-access/database-access.ts";
import {
  clusterPlaybook,
  databaseHostsIn,
  gatherCluster,
  withExtraVars,
} from "../../cluster-access/gather-cluster.ts";
import { hostDeadlinesOf } from "../../cluster-access/host-deadlines.ts";
import { withClusterLock } from "../../cluster-access/with-cluster-lock.ts";
import type { CliIo } from "../../io.ts";
import { commandHintFormatter } from "../../options/command-hints.ts";
import { allowDataLoss } from "../../options/data-loss-option.ts";
import { badUsage, type ParsedOptions, parseOptions } from "../../options/parse-options.ts";
import {
  changeOptions,
  connectionOptions,
  drainOptions,
  inventoryOptions,
  lockOptions,
  outputOptions,
  variableOptions,
} from "../../options/run-options.ts";
import { showHelp } from "../../options/show-help.ts";
import { type PreparedRun, prepareRun } from "../../run/prepare-run.ts";
import { reportRun } from "../../run/report-run.ts";
import { backUpLeftData, type LeftData } from "./confirm-decommission.ts";
import { confirmDrain } from "./confirm-drain.ts";
import { createAgentMaintenance } from "./maintenance.ts";
import { moveBackupStoresFrom } from "./move-backup-stores.ts";
import { moveRegistryFrom } from "./move-registry.ts";

const about =
  "Remove hosts from the cluster: move their tasks to other agents, then stop and disable their services.";
const specs = [
  ...inventoryOptions,
  ...variableOptions,
  ...connectionOptions,
  ...outputOptions,
  ...changeOptions,
  ...lockOptions,
  ...drainOptions.filter(({ long }) => long !== "yes"),
  { long: "yes", short: "y", help: "move the hosts' volumes, and do not ask for confirmation" },
  allowDataLoss,
  {
    long: "move-volumes",
    help: "move the hosts' volumes to other agents first, and fail if one cannot move",
    yieldsPrefix: true,
  },
  { long: "all-masters", help: "allow removing every master, which shuts down the cluster" },
];

export async function decommissionCommand(argv: readonly string[], io: CliIo): Promise<number> {
  const options = parseOptions(specs, argv);
  if (options.has("help")) {
    showHelp(io, `provision decommission HOST… [-i INVENTORY]\n\n${about}`, { specs });
    return exitCodes.fine;
  }
  if (options.rest.length === 0)
    throw badUsage(
      "no host specified",
      "decommission needs the names of the hosts to remove",
      "provision decommission slave3",
    );
  const loaded = await prepareRun({
    options,
    io,
    playbooks: (load) => [load(clusterPlaybook(io, "decommission"))],
  });
  const hosts = matchPattern(options.rest, loaded.inventory, { isIrreversible: true });
  const prepared = { ...loaded, request: { ...loaded.request, limit: hosts } };
  if (removesAllMasters(prepared, hosts) && !options.has("all-masters"))
    throw new ProvisionError({
      code: "still-needed",
      action: `decommission ${hosts.join(", ")}`,
      state: "no master would be left",
      why: "without a master, apps are not served or restarted, and new masters would start without the cluster's data",
      fix: "add other masters first, or replace them one at a time; use --all-masters to shut down the cluster",
    });
  return await withClusterLock(
    prepared,
    { what: `decommission ${hosts.join(" ")}`, options, io },
    async (locked) => {
      await locked.taken;
      return await decommissionHosts(prepared, hosts, { options, io: locked.io });
    },
  );
}

async function decommissionHosts(
  prepared: PreparedRun,
  hosts: readonly string[],
  { options, io }: { readonly options: ParsedOptions; readonly io: CliIo },
): Promise<number> {
  await rejectIfStillNeeded(prepared, hosts, { options, io });
  // A shutdown leaves the databases running, because their last copy cannot switch over.
  const databases = removesAllMasters(prepared, hosts)
    ? undefined
    : databaseAccess(prepared.inventory, createAgentMaintenance(prepared, options, io));
  if (databases !== undefined)
    refuseIfDatabasesNeed(hosts, await databases.members(), commandHintFormatter(options), "decommission");
  // Probe all services: a host may still run daemons from a group that it used to be in.
  const probeRequest = {
    hosts: hosts.join(","),
    services,
    depth: "services",
    deadlines: hostDeadlinesOf(options),
    io,
  } as const;
  const found = (await gatherCluster(prepared, probeRequest)).hosts;
  const first = databases === undefined ? [] : [prepared.load(clusterPlaybook(io, "decommission-databases"))];
  const playbooks = [...first, ...prepared.request.playbooks];
  const request = withExtraVars(
    { ...prepared.request, playbooks },
    {
      leaving: hosts.join(","),
      leaving_units: Object.fromEntries(found.map((each) => [each.host, unitsOn(prepared, each)])),
    },
  );
  const left: LeftData[] = [];
  const stop = async (): Promise<number> => {
    if (!prepared.request.check)
      await backUpLeftData(createAgentMaintenance(prepared, options, io), { options, io }, left);
    return await reportRun({ ...prepared, request }, options, io);
  };
  const running = found
    .filter((each) =>
      each.services.some(({ service, state }) => service === "mesos-slave" && state === "active"),
    )
    .map(({ host }) => host);
  if (
    !(await confirmDrain(createAgentMaintenance(prepared, options, io), {
      action: "decommission",
      running,
      options,
      io,
      onLeft: (data) => left.push(...data.filter(({ host }) => running.includes(host))),
    }))
  )
    return exitCodes.nothingRun;
  if (!removesAllMasters(prepared, hosts))
    for (const moveFrom of [moveRegistryFrom, moveBackupStoresFrom])
      await moveFrom(prepared, hosts, { options, io });
  if (prepared.request.check) return await stop();
  const isNow = options.has("now");
  const code = isNow
    ? await stop()
    : await withDrainedAgents(createAgentMaintenance(prepared, options, io), {
        stop,
        afterwards: "gone",
        running,
      });
  if (isNow && code === exitCodes.fine && !removesAllMasters(prepared, hosts))
    await markDecommissionedGone(createAgentMaintenance(prepared, options, io), running);
  if (code === exitCodes.fine) io.stderr(`${nextStep(prepared, hosts)}\n`);
  if (code === exitCodes.hostUnreachable) io.stderr(`${unreachableHostAdvice(prepared, hosts)}\n`);
  return code;
}

const membersOf = ({ inventory }: PreparedRun, group: string): readonly string[] =>
  inventory.groups.has(group) ? matchPattern(group, inventory) : [];

function removesAllMasters(prepared: PreparedRun, hosts: readonly string[]): boolean {
  const masters = membersOf(prepared, "mesos_masters");
  return masters.length > 0 && masters.every((master) => hosts.includes(master));
}

function unitsOn(prepared: PreparedRun, { host, services: found }: HostReport): readonly string[] {
  const has = (name: string): boolean => found.some(({ service }) => service === name);
  const isOfGroup = (group: string): boolean => membersOf(prepared, group).includes(host);
  // A ZooKeeper without a Mesos master may be the user's own installation.
  const isLeftOver = (name: string): boolean => has(name) && (name !== "zookeeper" || has("mesos-master"));
  return services
    .filter(({ name }) => !keptOnDecommission.has(name))
    .filter(({ name, hosts }) => hosts.split(":").some(isOfGroup) || isLeftOver(name))
    .map(({ name, unit }) => found.find(({ service }) => service === name)?.unit ?? unit);
}

/** Throws if the remaining masters cannot keep the services available. */
async function rejectIfStillNeeded(
  prepared: PreparedRun,
  hosts: readonly string[],
  { options, io }: { readonly options: ParsedOptions; readonly io: CliIo },
): Promise<void> {
  const chosen = membersOf(prepared, "mesos_masters").filter((master) => hosts.includes(master));
  if (chosen.length === 0) return;
  const carried = services.filter(({ carriedBy }) => carriedBy !== undefined);
  const everywhere = { ...prepared, request: { ...prepared.request, limit: undefined } };
  const report = await gatherCluster(everywhere, {
    hosts: "mesos_masters",
    services: carried,
    depth: "election",
    deadlines: hostDeadlinesOf(options),
    io,
  });
  const type = commandHintFormatter(options);
  for (const service of carried) planStopOrRestart({ verb: "stop", service, report, chosen, type });
}

function nextStep(prepared: PreparedRun, hosts: readonly string[]): string {
  const copies = databaseHostsIn(prepared.inventory);
  if (removesAllMasters(prepared, hosts))
    return `The cluster is shut down. Its data remains on the masters' disks; provision them again to restart it.${copies.length > 0 ? " The replicated databases keep running." : ""}`;
  const masters = hosts.filter((host) => membersOf(prepared, "mesos_masters").includes(host));
  const slaves = hosts.filter((host) => !masters.includes(host));
  const staying = membersOf(prepared, "mesos_masters").length - masters.length;
  const needsCopy = copies.length > 0 && copies.filter((host) => !hosts.includes(host)).length < 2;
  const edits = [
    ...masters.map(
      (host) =>
        `replace ${host} in the inventory with a host that has the same zoo_id${staying >= 3 ? " (or remove it)" : ""}`,
    ),
    ...(slaves.length === 0 ? [] : [`remove ${slaves.join(", ")} from the inventory`]),
    ...(needsCopy ? ["add a new host to [cluster_databases]"] : []),
  ];
  return `Next, ${edits.join(", ")}, then run provision on all hosts to revoke the removed hosts' access.`;
}

/** Advice for an unreachable host. Most replaced hosts are dead, so their services cannot be stopped and need not be. */
function unreachableHostAdvice(prepared: PreparedRun, hosts: readonly string[]): string {
  const hasMaster = hosts.some((host) => membersOf(prepared, "mesos_masters").includes(host));
  const keys = hasMaster
    ? " An unreachable master still holds the CA key, so also run provision renew to rotate the CA."
    : "";
  return `A permanently lost host does not need to be decommissioned: keep it powered off, remove it from the inventory${hasMaster ? " (give a master's zoo_id to its replacement)" : ""}, and run provision on all hosts.${keys}`;
}
