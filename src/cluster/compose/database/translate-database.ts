/** Turns a service with `x-provision: {database: postgres}` into a client of the database hosts. Pure. */
import { posix } from "node:path";
import { compact } from "../../../base/data/compact.ts";
import { databaseEngine, databaseLabel } from "../../../scheduler/databases.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { groupSuffixOf, vipDomains } from "../../../scheduler/vip-labels.ts";
import { fileTextOf, grantAt } from "../granted-files.ts";
import { isInside } from "../plan-storage.ts";
import type { Mount, Service } from "../project.ts";
import type { DatabaseService, ServiceContext } from "../translation.ts";
import { checkDatabase, isServerMount, postgresPort } from "./check-database.ts";
import { clientScript, initDirectory, readyFile } from "./client-script.ts";

/** The other keys tune the server's container, which only a laptop and a preview have. */
const keptKeys =
  "image build platform pull_policy secrets configs depends_on container_name hostname links networks extra_hosts labels logging user".split(
    " ",
  );
const loginAttempts = 60;
const minPasswordLength = 12;

export function translateDatabase(context: ServiceContext): {
  readonly database: DatabaseService;
  readonly client: ServiceContext;
} {
  const { name: service, appId: id, warn, reject } = context;
  const setting = (name: string): string | undefined => variableOf(context, name);
  checkDatabase(context, setting);
  const owner = setting("POSTGRES_USER") ?? "postgres";
  const name = setting("POSTGRES_DB") ?? owner;
  const password = setting("POSTGRES_PASSWORD") ?? "";
  if (password === "" && !context.service.environment?.["POSTGRES_PASSWORD_FILE"])
    reject("environment", "a database needs a password; set POSTGRES_PASSWORD");
  else if (password !== "" && (password.length < minPasswordLength || [owner, name].includes(password)))
    warn(
      "environment.POSTGRES_PASSWORD",
      "the password is easy to guess, and only it keeps out other projects that have a database; use the output of openssl rand -hex 16",
    );
  const volumes = (context.service.volumes ?? []).flatMap(
    (mount) => (mount.type === "volume" && isServerMount(context, mount) && mount.source) || [],
  );
  const database = { service, id, name, owner, password, volumes, majorVersion: majorVersionOf(context) };
  return { database, client: clientOf(context, database) };
}

/** Reads `NAME` or `NAME_FILE`, as the official image does. */
function variableOf(
  { project, facts, service, image, reject }: ServiceContext,
  name: string,
): string | undefined {
  const { [name]: value, [`${name}_FILE`]: path } = { ...image?.postgresEnv, ...service.environment };
  if (!path) return value || undefined;
  const [kind = "secrets", source = ""] = grantAt(service, path) ?? [];
  const text = fileTextOf(project, facts.paths, project.model[kind]?.[source] ?? {})?.replace(/\n+$/, "");
  if (value) reject(`environment.${name}_FILE`, `${name} is set too; remove one of them`);
  else if (!text)
    reject(
      `environment.${name}_FILE`,
      "the deploy must know this value; name one of the service's secrets that has a file or environment, and is not empty",
    );
  return text || undefined;
}

/** The tag of another image, such as shop-db:2, says nothing about PostgreSQL. */
function majorVersionOf({ service, image, isBuilt }: ServiceContext): number | undefined {
  const reference = isBuilt ? "" : posix.basename(service.image ?? "");
  const [, tagged] = /(?:^(?:postgres|postgis):|[:-]pg)(\d+)(?:$|[.@-]|beta|rc)/.exec(reference) ?? [];
  return Number.parseInt(image?.postgresEnv?.["PG_MAJOR"] ?? tagged ?? "", 10) || undefined;
}

function clientOf(context: ServiceContext, { name, owner, password }: DatabaseService): ServiceContext {
  const { project, service, settings, image, appId } = context;
  const visible = {
    // The bare name would lead to the container itself.
    PGHOST: `${context.name.toLowerCase()}${groupSuffixOf(parentOf(appId))}.${vipDomains[0]}`,
    PGUSER: owner,
    PGDATABASE: name,
    POSTGRES_USER: owner,
    POSTGRES_DB: name,
  };
  const hidden = { POSTGRES_PASSWORD: password, PGPASSWORD: password };
  const own = Object.entries(service.environment ?? {}).filter(
    ([key]) => !/^(?:PGDATA|PGHOSTADDR|POSTGRES_(?:USER|DB|PASSWORD)_FILE)$/.test(key),
  );
  const client: Service = {
    ...Object.fromEntries(Object.entries(service).filter(([key]) => keptKeys.includes(key))),
    entrypoint: ["sh"],
    command: ["-c", clientScript, "database", initDirectory, readyFile, `${loginAttempts}`],
    environment: { ...Object.fromEntries(own), ...visible, ...hidden },
    expose: [`${postgresPort}`],
    volumes: clientMounts(context),
    // An init script may load a large dump.
    healthcheck: { test: ["CMD", "test", "-e", readyFile], start_period: "1h" },
    restart: "always",
    // Two instances would both run the init scripts.
    deploy: compact({
      labels: service.deploy?.labels,
      update_config: { ...service.deploy?.update_config, order: "stop-first" },
    }),
  };
  const { literals = [], substitutions = [], mounts = {} } = project.origins[context.name] ?? {};
  const origins = {
    literals: [...literals.filter((key) => !Object.hasOwn(hidden, key)), ...Object.keys(visible)],
    substitutions: substitutions.filter(({ key }) => key !== "command" && key !== "healthcheck"),
    mounts,
    hasShortPorts: false,
  };
  const { hosts: _hosts, canary: _canary, ...rest } = settings;
  return {
    ...context,
    project: { ...project, origins: { ...project.origins, [context.name]: origins } },
    service: client,
    settings: { ...rest, labels: { ...settings.labels, [databaseLabel]: databaseEngine } },
    image: image && { ...image, volumes: [], exposedPorts: [] },
  };
}

/** Keeps the files that init scripts may read. Marathon allows the client no volume. */
function clientMounts(context: ServiceContext): readonly Mount[] {
  const { service, facts, warn, reject } = context;
  return (service.volumes ?? []).flatMap((mount) => {
    const { type, source = "", target, read_only } = mount;
    const isInit = isInside(target, initDirectory);
    const isUpload = ["file", "tracked"].includes(facts.paths.get(source)?.kind ?? "");
    if (isServerMount(context, mount) || type === "tmpfs") return [];
    if (type === "bind" && (isInit || read_only || isUpload)) return { ...mount, read_only: true };
    if (isInit) reject("volumes", "init scripts cannot come from a volume; mount a directory of the project");
    else warn("volumes", `${target} is not mounted, because a database service has no volumes`);
    return [];
  });
}
