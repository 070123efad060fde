/** Reports the settings of a database service that the database hosts cannot honor. Pure. */
import { posix } from "node:path";
import { isInside } from "../plan-storage.ts";
import { type Mount, replicasOf, runsToCompletion } from "../project.ts";
import type { ServiceContext } from "../translation.ts";

export const postgresPort = 5432;

const inInventory = "put server settings in the inventory's cluster_database_parameters";
const laptopOnly = "if a laptop needs it, move it to a file that only docker compose reads";
const serverFile =
  /^\/(?:etc|usr\/(?:local\/)?(?:share|lib))\/postgresql(?:\/|$)|\/(?:postgresql|pg_hba|pg_ident)(?:\.\w+)?\.conf$/;
const defaultLocale = "en_US\\.utf-?8";
const defaultInitOption = new RegExp(
  `(?:--encoding[= ]|-E ?)utf-?8|--(?:locale|lc-\\w+)[= ]${defaultLocale}|--data-checksums|-k|--auth(?:-host|-local)?[= ](?:scram-sha-256|md5)`,
  "gi",
);

export const dataDirectoryOf = ({ service, image }: Pick<ServiceContext, "service" | "image">): string =>
  service.environment?.["PGDATA"] || image?.postgresEnv?.["PGDATA"] || "/var/lib/postgresql/data";

/** True for a mount of the server's data or of its socket. */
export function isServerMount(context: ServiceContext, { target }: Mount): boolean {
  const path = posix.resolve("/", target);
  return (
    isInside(dataDirectoryOf(context), path) ||
    /^\/var\/lib\/postgresql(?:\/|$)|^(?:\/var)?\/run\/postgresql$/.test(path) ||
    path === context.service.environment?.["POSTGRES_INITDB_WALDIR"]
  );
}

/** `setting` returns the value of one of the image's variables. */
export function checkDatabase(context: ServiceContext, setting: (name: string) => string | undefined): void {
  const { project, name, service, settings, image, warn, reject } = context;
  const [server = "postgres", ...options] = service.command ?? image?.cmd ?? [];
  if (posix.basename(server) !== "postgres" || options.length > 0)
    reject(
      service.command ? "command" : "image",
      `the database hosts run the server, so this command cannot apply; ${inInventory}, and ${service.command ? laptopOnly : "set command: postgres"}`,
    );
  if (service.entrypoint) reject("entrypoint", `the database hosts run the server; ${laptopOnly}`);
  if (replicasOf(service) !== 1 || runsToCompletion(project.model, name))
    reject(
      "deploy",
      "the database hosts replicate the database and keep it running; remove replicas and mode",
    );
  if (!["bridge", "default"].includes(service.network_mode ?? "bridge"))
    reject("network_mode", "a database is reached by its service name; remove the key");
  for (const key of ["hosts", "canary", "autoscale"])
    if (Object.hasOwn(settings, key)) reject(`x-provision.${key}`, "does not apply to a database; remove it");
  if (service.deploy?.endpoint_mode === "dnsrr")
    reject(
      "deploy.endpoint_mode",
      "a database's name leads to the primary, not to a container; remove the key",
    );
  if (service.ports?.length)
    warn("ports", `a database's port is not published; connect with provision db psql ${context.appId}`);
  for (const key of ["volumes", "configs", "secrets"] as const)
    for (const { target = "" } of service[key] ?? [])
      if (serverFile.test(target)) reject(key, `the database hosts do not read ${target}; ${inInventory}`);
  checkVariables(context, setting);
  checkSharedMounts(context);
}

function checkVariables(
  { warn, reject }: ServiceContext,
  setting: (name: string) => string | undefined,
): void {
  const refuse = (name: string, text: string): void => reject(`environment.${name}`, text);
  const locale = "databases have the encoding UTF8 and the locale en_US.UTF-8";
  const rest = setting("POSTGRES_INITDB_ARGS")?.replaceAll(/["']/g, "").replaceAll(defaultInitOption, "");
  if (rest?.trim())
    refuse("POSTGRES_INITDB_ARGS", `cannot apply: ${locale}; remove it, and use COLLATE for another order`);
  for (const name of ["LANG", "LC_ALL", "LC_COLLATE", "LC_CTYPE"])
    if (!new RegExp(`^(?:${defaultLocale})?$`, "i").test(setting(name) ?? ""))
      refuse(name, `cannot apply: ${locale}; remove it, and use COLLATE for another order`);
  if (!["scram-sha-256", "md5", "password"].includes(setting("POSTGRES_HOST_AUTH_METHOD") ?? "md5"))
    refuse(
      "POSTGRES_HOST_AUTH_METHOD",
      "every login needs the password; remove it, and set POSTGRES_PASSWORD",
    );
  if (Number(setting("PGPORT") ?? postgresPort) !== postgresPort)
    refuse("PGPORT", `a database is always on port ${postgresPort}; remove it`);
  if (!/^(?:Etc\/)?UTC$/.test(setting("TZ") ?? "UTC"))
    warn("environment.TZ", "does not set the server's time zone; use ALTER DATABASE … SET timezone");
}

function checkSharedMounts(context: ServiceContext): void {
  const { project, name, service, reject } = context;
  const own = (service.volumes ?? []).flatMap(
    (mount) => (isServerMount(context, mount) && mount.source) || [],
  );
  for (const [other, { volumes = [], volumes_from = [] }] of Object.entries(project.model.services)) {
    const isSharing =
      volumes_from.some((text) => text.split(":")[0] === name) ||
      volumes.some(({ source = "" }) => own.some((one) => isInside(source, one)));
    if (other !== name && isSharing)
      reject(
        "volumes",
        `${other} mounts the database's files or socket, which are on the database hosts; connect to ${name}:${postgresPort} instead`,
      );
  }
}
