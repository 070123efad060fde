/**
 * Recognizes database directories among an app's mounts. It uses only the stored definition, so that it also covers
 * apps from earlier releases. docs/reference/volumes.md lists the same directories.
 */
import { posix } from "node:path";
import type { DatabaseInit } from "../../mesos/protocol/database-init.ts";
import type { AppSpec } from "./app.ts";
import { pathsOverlap } from "./host-paths.ts";
import { type DataMount, dataMountsOf } from "./host-volumes.ts";
import { parentOf } from "./path-id.ts";

interface Engine {
  readonly name: string;
  /** Mount points that only this engine uses. */
  readonly paths: RegExp;
  /** The last segment of its images' names. */
  readonly images: RegExp;
  /** Its default port, which identifies an image that is built from one of those. */
  readonly port?: number;
  /** The names of its server's program. */
  readonly programs?: readonly string[];
  /** Set if its images run init scripts, and only on an empty directory. */
  readonly init?: DatabaseInit["engine"];
  /** Mount points that count only with such an image. */
  readonly imagePaths?: RegExp;
  /** The variable that moves the data directory. */
  readonly pathVariable?: string;
  /** The password variables that its images read only when they create the data directory. */
  readonly passwords?: RegExp;
}

const engines: readonly Engine[] = [
  {
    name: "PostgreSQL",
    paths: /^\/(?:var\/lib\/(?:postgresql|pgsql)|bitnami\/postgresql)(?:\/(?:data|pgdata|\d+)(?:\/.*)?)?$/,
    images: /^(?:postgres(?:ql)?|postgis|pgvector|timescaledb(?:-ha)?)$/,
    imagePaths: /^\/home\/postgres\/pgdata(?:\/data)?$/,
    port: 5432,
    programs: ["postgres", "postmaster"],
    init: "postgres",
    pathVariable: "PGDATA",
    passwords: /^POSTGRES(?:QL)?_PASSWORD(?:_FILE)?$/,
  },
  {
    name: "MySQL or MariaDB",
    paths: /^\/(?:var\/lib\/mysql|bitnami\/(?:mysql|mariadb))(?:\/data)?$/,
    images: /^(?:mysql(?:-server)?|mariadb|percona(?:-server)?)$/,
    imagePaths: /^\/config$/,
    port: 3306,
    programs: ["mysqld", "mariadbd"],
    init: "mysql",
    passwords: /^(?:MYSQL|MARIADB)_(?:ROOT_)?PASSWORD(?:_FILE)?$/,
  },
  {
    name: "MongoDB",
    paths: /^\/(?:data\/configdb|var\/lib\/mongo(?:db)?|bitnami\/mongodb)$/,
    images: /^mongo(?:db(?:-\w+-server)?)?$/,
    imagePaths: /^\/data(?:\/db)?$/,
    port: 27_017,
    programs: ["mongod"],
    init: "mongo",
    passwords: /^MONGO(?:_INITDB|DB)_ROOT_PASSWORD(?:_FILE)?$/,
  },
  {
    name: "Redis or Valkey",
    paths: /^\/(?:var\/lib|bitnami)\/(?:redis|valkey)(?:\/data)?$/,
    images: /^(?:redis(?:-stack(?:-server)?)?|valkey|keydb)$/,
    imagePaths: /^\/data$/,
    port: 6379,
    programs: ["redis-server", "valkey-server", "keydb-server"],
  },
  {
    name: "RabbitMQ",
    paths: /^\/(?:var\/lib|bitnami)\/rabbitmq(?:\/mnesia)?$/,
    images: /^rabbitmq$/,
    passwords: /^RABBITMQ_DEFAULT_PASS$/,
  },
  {
    name: "Elasticsearch or OpenSearch",
    paths: /^\/(?:usr\/share|bitnami)\/(?:elastic|open)search\/data$|^\/var\/lib\/(?:elastic|open)search$/,
    images: /^(?:elastic|open)search$/,
  },
  { name: "ClickHouse", paths: /^\/var\/lib\/clickhouse$/, images: /^clickhouse(?:-server)?$/ },
  { name: "Cassandra", paths: /^\/var\/lib\/cassandra$/, images: /^cassandra$/ },
  { name: "CouchDB", paths: /^\/opt\/couchdb\/data$/, images: /^couchdb$/ },
  {
    name: "InfluxDB",
    paths: /^\/var\/lib\/influxdb[23]?$/,
    images: /^influxdb$/,
    passwords: /^DOCKER_INFLUXDB_INIT_PASSWORD(?:_FILE)?$/,
  },
  {
    name: "Neo4j",
    paths: /^\/var\/lib\/neo4j\/data$/,
    images: /^neo4j$/,
    imagePaths: /^\/data$/,
    port: 7687,
  },
  {
    name: "SQL Server",
    paths: /^\/var\/opt\/mssql(?:\/data)?$/,
    images: /^mssql-server/,
    passwords: /^(?:MSSQL_)?SA_PASSWORD$/,
  },
];

export interface DatabaseMount extends DataMount {
  readonly engine: Engine;
  /** False for a custom image, which may also be a backup tool that mounts the database's volume. */
  readonly isEngineImage: boolean;
}

/** What identifies a container's engine. */
export interface ContainerTraits {
  readonly image: string;
  readonly ports: readonly number[];
  readonly env: Readonly<Record<string, unknown>>;
}

const isImageOf = ({ images, port }: Engine, { image, ports }: ContainerTraits): boolean =>
  images.test(posix.basename(image).replace(/[:@].*/, "")) || (port !== undefined && ports.includes(port));

/** Returns the engine whose data a mount at this path holds. */
export function engineAt(containerPath: string, traits: ContainerTraits): Engine | undefined {
  const path = posix.resolve("/", containerPath);
  return engines.find((engine) => {
    const moved = traits.env[engine.pathVariable ?? ""];
    if (typeof moved === "string" && `${moved}/`.startsWith(`${path}/`)) return true;
    return engine.paths.test(path) || (engine.imagePaths?.test(path) === true && isImageOf(engine, traits));
  });
}

export function databaseMountsOf(app: Pick<AppSpec, "container" | "env">): readonly DatabaseMount[] {
  const { docker, portMappings = [] } = app.container ?? {};
  const traits = {
    image: docker?.image ?? "",
    ports: portMappings.map((one) => one.containerPort),
    env: app.env,
  };
  return dataMountsOf(app).flatMap((mount) => {
    const engine = engineAt(mount.containerPath, traits);
    return engine === undefined ? [] : [{ ...mount, engine, isEngineImage: isImageOf(engine, traits) }];
  });
}

/** True if the mounts of two apps lead to one directory, provided that the apps run on one host. */
export function isSameDirectory([a, ofA]: MountOfApp, [b, ofB]: MountOfApp): boolean {
  if (ofA.kind !== ofB.kind || ofA.kind === "persistent") return false;
  if (ofA.kind === "group" && parentOf(a.id) !== parentOf(b.id)) return false;
  const pathOf = ({ source, subPath = "." }: DataMount): string => posix.join(source, subPath, ".");
  return pathsOverlap([pathOf(ofA)], [pathOf(ofB)]);
}
type MountOfApp = readonly [Pick<AppSpec, "id">, DataMount];

/** True if the app runs its image's own command, or names the server. A client in the server's image does neither. */
export function runsServerCommand(
  { cmd, args = [], container }: AppSpec,
  { programs = [] }: Engine,
): boolean {
  const entrypoint = container?.docker?.parameters.filter(({ key }) => key === "entrypoint") ?? [];
  const words = [...entrypoint.map(({ value }) => value), ...(cmd?.split(" ") ?? args)];
  return words[0]?.startsWith("-") !== false || words.some((word) => programs.includes(posix.basename(word)));
}

/** Ranks how much the app looks like the server of a database directory. */
const serverRank = (app: AppSpec, { engine, isEngineImage }: DatabaseMount): number =>
  2 * Number(isEngineImage) + Number(runsServerCommand(app, engine));

/** Returns the other long-running apps of the group that have this database directory. */
const rivalsOf = (
  app: AppSpec,
  mount: DatabaseMount,
  all: readonly AppSpec[],
): readonly (readonly [AppSpec, DatabaseMount])[] =>
  all
    .filter(
      ({ id, runToCompletion }) => id !== app.id && parentOf(id) === parentOf(app.id) && !runToCompletion,
    )
    .flatMap((other) => databaseMountsOf(other).map((one) => [other, one] as const))
    .filter((theirs) => isSameDirectory([app, mount], theirs));

/** True if no other running app of the group is as likely to be the server of the app's database directories. */
export const isServerAmong = (app: AppSpec, all: readonly AppSpec[]): boolean =>
  databaseMountsOf(app).every((mount) =>
    rivalsOf(app, mount, all).every(
      ([other, theirs]) =>
        other.instances === 0 ||
        other.dependencies.includes(app.id) ||
        serverRank(other, theirs) < serverRank(app, mount),
    ),
  );

/** True if the app's database directories belong to another app of its group that has the engine's image, as for a backup service. */
export const isSidecar = (app: AppSpec, all: readonly AppSpec[]): boolean =>
  databaseMountsOf(app).every((mount) =>
    rivalsOf(app, mount, all).some(
      ([other, theirs]) => theirs.isEngineImage && runsServerCommand(other, theirs.engine),
    ),
  );

/** Returns the password variables whose change the app's existing database would ignore. */
export function ignoredPasswordChanges(before: AppSpec, after: AppSpec): readonly string[] {
  const existing = databaseMountsOf(before).map(({ source }) => source);
  const kept = databaseMountsOf(after).filter(({ source }) => existing.includes(source));
  const isPassword = (name: string): boolean => kept.some(({ engine }) => engine.passwords?.test(name));
  return Object.keys(after.env).filter(
    (name) =>
      isPassword(name) && name in before.env && passwordSource(before, name) !== passwordSource(after, name),
  );
}

/** Identifies a variable's value. The name of an uploaded secret changes with its content. */
function passwordSource({ env, secrets, container }: AppSpec, name: string): string | undefined {
  const value = env[name];
  const file = container?.volumes.find(({ containerPath }) => containerPath === value);
  const use = file !== undefined && "secret" in file ? file : value;
  return typeof use === "object" ? secrets?.[use.secret]?.source : use;
}
