/** Runs commands on the registry hosts, which the registry role lists in a settings file. */
import { readFileSync } from "node:fs";
import { Agent } from "node:https";
import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import { hasCode } from "../../../base/errors/system-error.ts";
import type { HostTls } from "../../host-tls.ts";
import { HttpCallError, requestBytes } from "../../http/client/http-client.ts";
import { registryApi, storeReplies } from "../../image-store.ts";
import { apiError } from "../model/api-error.ts";

export const defaultRegistrySettingsFile = "/etc/provision/registry/marathon.json";

const settingsSchema = z.object({
  format: z.literal(1),
  /** Maps each registry host's inventory name to its address. */
  stores: z.record(z.string(), z.string()),
  port: z.number(),
  machines: z.array(z.string()),
  keptImages: z.number(),
  acceptsUploads: z.boolean(),
});
type Settings = z.infer<typeof settingsSchema>;

/** The registry host ran the command, which failed. */
export class StoreFailure extends Error {
  readonly isFull: boolean;

  constructor(message: string, isFull = false) {
    super(message);
    this.isFull = isFull;
  }
}

const connectTimeoutMs = 3_000;

export class RegistryClient {
  readonly settings: Settings;
  readonly #tls: HostTls;

  /** Undefined without a registry or without TLS. Call it for each request, so that a change needs no restart. */
  static from(file: string | undefined, tls: HostTls | undefined): RegistryClient | undefined {
    if (file === undefined || tls === undefined) return undefined;
    try {
      return new RegistryClient(settingsSchema.parse(parseJson(readFileSync(file, "utf8"))), tls);
    } catch (error) {
      if (hasCode(error, "ENOENT")) return undefined;
      throw apiError(
        500,
        `${file} is invalid or was written by a newer version: run provision run --tags registry`,
      );
    }
  }

  private constructor(settings: Settings, tls: HostTls) {
    this.settings = settings;
    this.#tls = tls;
  }

  get hosts(): readonly string[] {
    return Object.keys(this.settings.stores);
  }

  /** Throws StoreFailure. */
  async run<T>(host: string, argv: readonly string[], schema: z.ZodType<T>, input?: Buffer): Promise<T> {
    const { stores, port } = this.settings;
    const address = stores[host]?.includes(":") ? `[${stores[host]}]` : stores[host];
    const { status, bytes } = await requestBytes({
      url: `https://${address}:${port}/command`,
      body: Buffer.concat([Buffer.from(`${JSON.stringify(argv)}\n`), input ?? Buffer.alloc(0)]),
      // Any cluster host may read the images, and its certificate does not name its `registry_address`.
      agent: new Agent({ ...this.#tls.hosts.options(), checkServerIdentity: () => undefined }),
      connectTimeoutMs,
      timeoutMs: registryApi.timeoutMs,
    }).catch((error: unknown) => {
      throw error instanceof HttpCallError ? new StoreFailure(error.reason) : error;
    });
    if (status !== 200) throw new StoreFailure(`its registry proxy returned HTTP ${status}`);
    const json = parseJson(bytes.toString());
    const failure = storeReplies.failure.safeParse(json).data;
    if (failure !== undefined) throw new StoreFailure(failure.error, failure.isFull);
    return schema.parse(json);
  }
}
