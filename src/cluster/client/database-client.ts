/** Client for Marathon's `/v2/databases`. */
import type { z } from "zod";
import { ProvisionError } from "../../base/errors/errors.ts";
import {
  type DatabaseCommand,
  type Databases,
  databaseCommands,
  databasesSchema,
} from "../../scheduler/databases.ts";
import { type MarathonClient, MarathonRejectedError } from "./marathon-client.ts";

export type Primary = NonNullable<Databases["primary"]>;
type Part<Name extends DatabaseCommand, Key extends "request" | "reply"> = z.infer<
  (typeof databaseCommands)[Name][Key]
>;

/** A switchover replies only when it is complete. */
const commandTimeoutMs = 180_000;

/** An earlier Marathon has no database hosts. */
export async function fetchDatabases(marathon: MarathonClient): Promise<Databases> {
  try {
    return await marathon.ask("/v2/databases", databasesSchema, { action: "list the databases" });
  } catch (error) {
    if (error instanceof MarathonRejectedError && error.status === 404) return { hosts: [] };
    throw error;
  }
}

export async function requirePrimary(marathon: MarathonClient, action: string): Promise<Primary> {
  const { hosts, primary } = await fetchDatabases(marathon);
  if (primary !== undefined) return primary;
  const [state, fix] =
    hosts.length === 0
      ? [
          "the cluster has no database hosts",
          "add two or three hosts to the inventory group [cluster_databases], and run provision INVENTORY",
        ]
      : ["no database host is the primary", "wait for the failover to finish, or run provision doctor"];
  throw new ProvisionError({ code: "marathon-refused", action, state, fix });
}

export function sendDatabaseCommand<Name extends DatabaseCommand>(
  marathon: MarathonClient,
  name: Name,
  body: Part<Name, "request">,
  action: string,
): Promise<Part<Name, "reply">> {
  const schema = databaseCommands[name].reply as unknown as z.ZodType<Part<Name, "reply">>;
  return marathon.ask(`/v2/databases/${name}`, schema, {
    action,
    method: "POST",
    body,
    isChange: !("dryRun" in body && body.dryRun),
    isSlow: true,
    timeoutMs: commandTimeoutMs,
  });
}
