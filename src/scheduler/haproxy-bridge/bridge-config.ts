import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "../../base/data/parse-json.ts";
import { ProvisionError } from "../../base/errors/errors.ts";
import { HostTls } from "../host-tls.ts";
import { normalizeHostName } from "../ingress-host-names.ts";
import { builtInListenerPorts } from "./config/plan-haproxy.ts";
import type { BridgeDaemonOptions } from "./daemon.ts";
import { isNetwork } from "./labels/label-values.ts";

const port = z.int().min(1).max(65_535);
const certificate = z.string().regex(/^[\w./-]+$/);
const trustedNetwork = z
  .string()
  .refine(isNetwork, "haproxy_proxy_protocol_from must list IP addresses or networks, such as 10.0.5.0/24")
  .refine(
    (network) => !/\/0+$/.test(network),
    "haproxy_proxy_protocol_from must not trust every address; list only your load balancers",
  );
const command = z.array(z.string().min(1)).min(1);

/** The schema of /etc/haproxy/bridge.json, which the haproxy role writes. */
const configSchema = z.strictObject({
  marathons: z.array(z.url({ protocol: /^https?$/ })).min(1),
  config: z.string().min(1),
  status: z.string().nullish(),
  numbers: z.string().nullish(),
  template: z.string().nullish(),
  adminSocket: z
    .string()
    .regex(/^\/[\w./-]+$/)
    .nullish(),
  masterSocket: z.string().startsWith("/").nullish(),
  frontPort: port.nullish(),
  appIdPort: port.nullish(),
  certificates: z.union([certificate.transform((path) => [path]), z.array(certificate)]).nullish(),
  acme: z
    .strictObject({
      folder: z.string().regex(/^\/[\w./-]+$/),
      order: command,
      checksHosts: z.boolean().default(true),
      domain: z
        .string()
        .refine((name) => name === "" || normalizeHostName(name) === name, "expected a domain name")
        .nullish(),
    })
    .nullish(),
  apiHost: z
    .string()
    .refine((name) => normalizeHostName(name) === name && !name.startsWith("*"), "expected a host name")
    .optional(),
  statsPort: port.nullish(),
  statsPasswordFile: z.string().nullish(),
  credentialsFile: z.string().nullish(),
  tlsDir: z.string().nullish(),
  groups: z.array(z.string()).default([]),
  serviceAddress: z.union([z.ipv4(), z.ipv6()]).nullish(),
  proxyProtocolFrom: z.array(trustedNetwork).nullish(),
  accessLog: z.boolean().optional(),
  keepAliveMs: z.int().min(1_000).max(86_400_000).optional(),
  healthGraceMs: z.int().min(0).optional(),
  reservedPorts: z.array(port).nullish(),
  taskPorts: z.array(z.tuple([port, port])).nullish(),
  check: command.nullish(),
  reload: command,
  pollIntervalMs: z.int().min(1_000).default(30_000),
  connectTimeoutMs: z.int().min(10).nullish(),
});

/** Throws ProvisionError if the file is missing or does not match the schema. */
export function readBridgeConfig(path: string): Omit<BridgeDaemonOptions, "log"> {
  const parsed = configSchema.safeParse(readJson(path));
  if (!parsed.success) throw badConfig(path, z.prettifyError(parsed.error).replaceAll("\n", "; "));
  const { data } = parsed;
  checkOwnPorts(path, data);
  checkApiHost(data);
  const read = (file: string | null | undefined): string | undefined =>
    file === null || file === undefined ? undefined : readRequired(file);
  return {
    marathons: data.marathons,
    credentials: read(data.credentialsFile)?.trim(),
    tls: HostTls.in(data.tlsDir ?? undefined),
    apiHost: data.apiHost,
    config: data.config,
    status: data.status ?? undefined,
    numbers: data.numbers ?? undefined,
    template: read(data.template),
    reload: data.reload,
    masterSocket: data.masterSocket ?? undefined,
    pollIntervalMs: data.pollIntervalMs,
    healthGraceMs: data.healthGraceMs,
    check: data.check ?? undefined,
    certificates: data.certificates ?? undefined,
    acme: data.acme ?? undefined,
    haproxy: {
      acmeDomain: data.acme?.domain || undefined,
      adminSocket: data.adminSocket ?? undefined,
      frontPort: data.frontPort ?? undefined,
      appIdPort: data.appIdPort,
      statsPort: data.statsPort ?? undefined,
      statsPassword: read(data.statsPasswordFile)?.trim(),
      groups: data.groups,
      serviceAddress: data.serviceAddress ?? undefined,
      proxyProtocolFrom: data.proxyProtocolFrom ?? undefined,
      accessLog: data.accessLog,
      keepAliveMs: data.keepAliveMs,
      reservedPorts: data.reservedPorts ?? undefined,
      taskPorts: data.taskPorts ?? undefined,
      connectTimeoutMs: data.connectTimeoutMs ?? undefined,
    },
  };
}

/**
 * Rejects a port that is configured for two purposes. HAProxy would accept that silently and split the requests between
 * them.
 */
function checkOwnPorts(path: string, data: z.infer<typeof configSchema>): void {
  const speaksHttps = (data.certificates ?? []).length > 0 || Boolean(data.acme);
  const own = builtInListenerPorts({
    frontPort: data.frontPort ?? undefined,
    appIdPort: data.appIdPort,
    statsPort: data.statsPort ?? undefined,
    certificates: speaksHttps ? "" : undefined,
  });
  const purposes = [
    ["the ingress", own.front],
    ["HTTPS", own.https],
    ["X-Marathon-App-Id", own.appIds],
    ["the statistics page", data.statsPasswordFile ? own.stats : undefined],
  ] as const;
  for (const [port, same] of Map.groupBy(purposes, ([, number]) => number))
    if (port !== undefined && same.length > 1)
      throw new ProvisionError({
        code: "bad-argument",
        action: `read "${path}"`,
        state: `port ${port} is configured for ${same.map(([purpose]) => purpose).join(" and for ")}`,
        fix: `set another haproxy_front_port or haproxy_stats_port, then ${fix}`,
      });
}

function checkApiHost({
  apiHost,
  tlsDir,
  marathons,
  certificates,
  acme,
}: z.infer<typeof configSchema>): void {
  if (apiHost === undefined) return;
  const unmet = (state: string, remedy: string): ProvisionError =>
    new ProvisionError({
      code: "bad-setting",
      action: `serve Marathon's API at ${apiHost}`,
      state,
      fix: `${remedy}, or remove marathon_public_api_host`,
    });
  if (!tlsDir) throw unmet("logins need cluster TLS, which is off", "set cluster_tls: true");
  if (!existsSync(join(tlsDir, "masters.pem")))
    throw unmet(`${tlsDir} has no masters.pem`, "run provision INVENTORY --tags certificates,haproxy");
  if (marathons.some((url) => new URL(url).protocol !== "https:"))
    throw unmet("haproxy_marathons has an http:// URL", "use https://");
  if (!certificates?.length && !acme)
    throw unmet("the ingress has no certificates", "set haproxy_acme or haproxy_certificate_files");
}

function readJson(path: string): unknown {
  const text = readRequired(path);
  try {
    return parseJson(text);
  } catch (cause) {
    throw badConfig(path, cause instanceof Error ? cause.message : String(cause), cause);
  }
}

/** The haproxy role writes bridge.json and the files that it refers to. */
const fix = "provision INVENTORY --tags haproxy";

function readRequired(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (cause) {
    const state = `"${path}" cannot be read`;
    throw new ProvisionError({ code: "missing-file", action: "start haproxy-bridge", state, fix, cause });
  }
}

const badConfig = (path: string, state: string, cause?: unknown): ProvisionError =>
  new ProvisionError({
    code: "bad-argument",
    action: `read "${path}"`,
    state,
    why: "the haproxy role generates this file",
    fix,
    cause,
  });
