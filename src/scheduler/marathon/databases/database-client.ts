/** Calls the control service of the database hosts, which the cluster-database role lists in a settings file. */
import { readFileSync } from "node:fs";
import { Agent } from "node:https";
import { createSecureContext } from "node:tls";
import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import { hasCode, systemErrorDescription } from "../../../base/errors/system-error.ts";
import { type DatabaseSettings, databaseSettingsSchema } from "../../databases.ts";
import { HttpCallError } from "../../http/client/http-client.ts";
import { requestJson } from "../../http/client/request-json.ts";
import { apiError } from "../model/api-error.ts";

export const defaultDatabaseSettingsFile = "/etc/provision/database/marathon.json";
export const databasesPath = "/v2/databases";
export const commandTimeoutMs = 120_000;

/** Undefined if the cluster has no database hosts. Throws ApiError 500. */
export function readDatabaseSettings(file: string | undefined): DatabaseSettings | undefined {
  try {
    return file === undefined
      ? undefined
      : databaseSettingsSchema.parse(parseJson(readFileSync(file, "utf8")));
  } catch (error) {
    if (hasCode(error, "ENOENT")) return undefined;
    throw apiError(500, `${file} is unreadable, invalid or from a newer version: run provision run`);
  }
}

export interface HostCall<T> {
  readonly host: string;
  readonly command: string;
  readonly json: object;
  readonly reply: z.ZodType<T>;
  readonly timeoutMs: number;
}

const refusalSchema = z.object({ error: z.string() });

/** Throws ApiError: 409 if the host refuses, 503 if it has not received the command, and otherwise 502. */
export async function callHost<T>(settings: DatabaseSettings, call: HostCall<T>): Promise<T> {
  const { host, command, reply, timeoutMs } = call;
  const address = settings.hosts[host] ?? "";
  const { status, json } = await requestJson({
    url: `https://${address.includes(":") ? `[${address}]` : address}:${settings.ports.control}/${command}`,
    json: call.json,
    agent: agentOf(settings),
    timeoutMs,
  }).catch((error: unknown) => {
    if (!(error instanceof HttpCallError)) throw error;
    throw apiError(error.sent ? 502 : 503, `${host} does not respond: ${error.reason}`);
  });
  const parsed = reply.safeParse(json);
  if (status === 200 && parsed.success) return parsed.data;
  const refusal = refusalSchema.safeParse(json).data?.error;
  if (status === 409 && refusal !== undefined) throw apiError(409, refusal);
  throw apiError(502, `${host} returned HTTP ${status}: ${refusal ?? "the response is invalid"}`);
}

/** Reads the files for each call, so that a renewed certificate needs no restart. */
function agentOf({ certificateFile, caFile }: DatabaseSettings): Agent {
  try {
    const pem = readFileSync(certificateFile);
    return new Agent({
      secureContext: createSecureContext({ key: pem, cert: pem, ca: readFileSync(caFile) }),
    });
  } catch (error) {
    const why = systemErrorDescription(error);
    throw apiError(503, `Marathon cannot load ${certificateFile} and ${caFile} (${why}): run provision run`);
  }
}
