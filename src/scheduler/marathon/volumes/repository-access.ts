/** Marathon's access to the volumes repository. It cannot run restic in its sandbox, so agents do that for it. */
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import {
  type BackupSettings,
  type Repository,
  readBackupSettings,
  repositoriesForAgents,
} from "../../restic/backup-settings.ts";
import type { VolumeSet } from "../core/volumes/volume-sets.ts";
import { apiError } from "../model/api-error.ts";
import { scheduleErrors } from "../model/backup-labels.ts";
import { type Agent, type AgentClient, StepError } from "./agent-client.ts";
import { homeOf } from "./choose-host.ts";
import { parseSnapshot, type Snapshot } from "./snapshots.ts";

/** Like `readBackupSettings`, but also throws for an invalid schedule. */
export function readValidSettings(file: string | undefined): BackupSettings | undefined {
  const settings = readBackupSettings(file);
  const schedules = {
    backup_volume_schedule: settings?.volumeSchedule,
    backup_verify_schedule: settings?.verifySchedule,
  };
  for (const [name, value] of Object.entries(schedules))
    for (const error of value === undefined ? [] : scheduleErrors(value)) throw new Error(`${name} ${error}`);
  return settings;
}

const maxProbedAgents = 8;

export class RepositoryAccess {
  readonly #file: string | undefined;
  readonly #agents: AgentClient;

  constructor(file: string | undefined, agents: AgentClient) {
    this.#file = file;
    this.#agents = agents;
  }

  /** False in a standalone cluster, which has no settings file. */
  get isConfigurable(): boolean {
    return this.#file !== undefined;
  }

  /** Reads the settings on each use, so that changing them needs no restart. */
  read(): { readonly settings?: BackupSettings | undefined; readonly error?: string } {
    try {
      return { settings: readValidSettings(this.#file) };
    } catch (error) {
      return { error: systemErrorDescription(error) };
    }
  }

  /** Throws ApiError 409. */
  require(): BackupSettings {
    const { settings, error } = this.read();
    if (settings !== undefined) return settings;
    throw apiError(
      409,
      error ?? "This cluster has no backup repository: run provision INVENTORY on all hosts",
    );
  }

  repositories(): Promise<Repository[]> {
    return repositoriesForAgents(this.require());
  }

  /** Returns an agent that responds. Those of the sets come first, because they have restic's cache. */
  async anyAgent(near: readonly VolumeSet[]): Promise<Agent> {
    const all = await this.#agents.list();
    const preferred = new Set([...near.flatMap((set) => homeOf(set, all) ?? []), ...all]);
    const probes = [...preferred]
      .toSorted((a, b) => Number(b.acceptsTasks) - Number(a.acceptsTasks))
      .slice(0, maxProbedAgents)
      .map(async (agent) => (await this.#agents.volumesOn(agent)) && agent);
    for (const probe of probes) {
      const agent = await probe;
      if (agent !== undefined) return agent;
    }
    throw apiError(409, "No agent is responding: check them with provision doctor");
  }

  /** Returns all snapshots, oldest first. Throws ApiError. */
  async snapshots(near: readonly VolumeSet[]): Promise<readonly Snapshot[]> {
    const repositories = await this.repositories();
    try {
      const { snapshots } = await this.#agents.run(await this.anyAgent(near), { step: "list", repositories });
      return snapshots.map(parseSnapshot);
    } catch (error) {
      throw error instanceof StepError ? apiError(409, error.message) : error;
    }
  }
}
