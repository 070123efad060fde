/** Calls the masters' Prometheus and Alertmanager servers, which the monitoring role lists in a settings file. */
import { readFileSync } from "node:fs";
import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import { hasCode } from "../../../base/errors/system-error.ts";
import { HttpCallError } from "../../http/client/http-client.ts";
import { type JsonCallOptions, requestJson } from "../../http/client/request-json.ts";
import { apiError } from "../model/api-error.ts";

export const defaultMonitoringSettingsFile = "/etc/marathon/monitoring.json";

/** Each list has the servers' URLs, with this master's own first. */
const settingsSchema = z.object({
  format: z.literal(1),
  Prometheus: z.array(z.url()),
  Alertmanager: z.array(z.url()),
});
type Settings = z.infer<typeof settingsSchema>;

const connectTimeoutMs = 1_000;
const timeoutMs = 10_000;

export class MonitoringClient {
  readonly #settings: Settings;

  /** Undefined if the cluster has no monitoring. Call it for each request, so that a change needs no restart. */
  static from(file: string | undefined): MonitoringClient | undefined {
    try {
      return file === undefined
        ? undefined
        : new MonitoringClient(settingsSchema.parse(parseJson(readFileSync(file, "utf8"))));
    } catch (error) {
      if (hasCode(error, "ENOENT")) return undefined;
      throw apiError(
        502,
        `${file} is invalid or was written by a newer version: run provision run --tags monitoring`,
      );
    }
  }

  private constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Returns the first valid response. Throws ApiError 502 if no server gives one. */
  async ask<T>(
    program: "Prometheus" | "Alertmanager",
    { path, ...options }: Pick<JsonCallOptions, "method" | "json"> & { readonly path: string },
    schema: z.ZodType<T>,
  ): Promise<T> {
    for (const url of this.#settings[program])
      try {
        const { status, json } = await requestJson({
          ...options,
          url: `${url}${path}`,
          connectTimeoutMs,
          timeoutMs,
        });
        const parsed = schema.safeParse(json);
        if (status === 200 && parsed.success) return parsed.data;
      } catch (error) {
        if (!(error instanceof HttpCallError)) throw error;
      }
    throw apiError(502, `${program} does not respond on any master`);
  }
}
