/** Recognizes the PostgreSQL and MariaDB services of a project, by the server that they start. Pure. */
import { posix } from "node:path";
import { databaseMountsOf } from "../../../scheduler/marathon/model/database-volumes.ts";
import type { ImageConfig } from "../../client/image-config.ts";
import { storageSpecOf } from "../../client/volume-overlap.ts";
import { dataDirectoryOf } from "../database/check-database.ts";
import { isInside, mountedVolumes } from "../plan-storage.ts";
import type { Service } from "../project.ts";
import type { Problem, Translation } from "../translation.ts";
import { idOf, serviceOf } from "./app-fields.ts";

export interface Database {
  readonly engine: "postgres" | "mariadb";
  readonly entrypoint: readonly string[];
  /** The server and its options. */
  readonly command: readonly string[];
}

const engines: ReadonlyMap<string, Database["engine"]> = new Map([
  ["postgres", "postgres"],
  ["mariadbd", "mariadb"],
  ["mysqld", "mariadb"],
]);

/** Keep a copy from writing to production's WAL archive, and from replicating from its servers. */
const detachingOptions = {
  postgres: ["-c", "archive_mode=off", "-c", "max_logical_replication_workers=0"],
  mariadb: ["--loose-skip-slave-start"],
} as const;

export const passwordVariables = {
  postgres: /^POSTGRES_PASSWORD(?:_FILE)?$/,
  mariadb: /^(?:MARIADB|MYSQL)_(?:ROOT_)?PASSWORD(?:_FILE)?$/,
} as const;

/** Before the builds, the image is unknown. The translation with the real one is checked again. */
export function likelyImageOf(service: Service): Pick<ImageConfig, "cmd" | "entrypoint"> | undefined {
  const hints = JSON.stringify([
    service.image,
    service.build?.["context"],
    service.volumes?.map(({ target }) => target),
  ]);
  const names = Object.keys(service.environment ?? {});
  const [server] =
    [...engines].find(([, engine]) => names.some((name) => passwordVariables[engine].test(name))) ?? [];
  return server && /postg|pg|timescale|maria|mysql|\bdb\b/i.test(hints)
    ? { cmd: [server], entrypoint: [] }
    : undefined;
}

export function databaseOf(
  service: Service,
  image: Pick<ImageConfig, "cmd" | "entrypoint"> | undefined,
): Database | undefined {
  const given = service.command ?? (service.entrypoint ? [] : (image?.cmd ?? []));
  // The official images take a command that has only options.
  const command = given[0]?.startsWith("-") ? [image?.cmd[0] ?? "", ...given] : given;
  const engine = engines.get(posix.basename(command[0] ?? ""));
  const entrypoint = service.entrypoint ?? image?.entrypoint ?? [];
  return engine && { engine, entrypoint, command: [...command, ...detachingOptions[engine]] };
}

/** Returns the mounts of a replicated database's service with a volume for its data, which production does not need. */
export function dataVolumeFor(
  service: Service,
  image: ImageConfig | undefined,
): Pick<Service, "volumes" | "tmpfs"> {
  const target = dataDirectoryOf({ service, image });
  const holdsData = (path: string): boolean => isInside(target, path);
  const tmpfs = (service.tmpfs ?? []).filter((text) => !holdsData(text.split(":")[0] ?? ""));
  const volumes = (service.volumes ?? []).filter(
    (mount) => mount.type !== "tmpfs" || !holdsData(mount.target),
  );
  const hasVolume = [...volumes.map((mount) => mount.target), ...(image?.volumes ?? [])].some(holdsData);
  return { tmpfs, volumes: hasVolume ? volumes : [...volumes, { type: "volume", target }] };
}

/** Returns an error for each service with PostgreSQL's or MariaDB's data whose password no script can change. */
export function unpreparedDatabases(
  { group }: Translation,
  databases: ReadonlyMap<string, Database>,
): readonly Problem[] {
  const handled = mountedVolumes(group.apps.filter((app) => databases.has(serviceOf(app))));
  return group.apps.flatMap((app): Problem[] => {
    const spec = storageSpecOf(idOf(app), app);
    const mount = (spec === undefined ? [] : databaseMountsOf(spec)).find(
      ({ engine, source }) => engine.passwords !== undefined && !handled.has(source),
    );
    if (mount === undefined) return [];
    const [service, { name }] = [serviceOf(app), mount.engine];
    if (!/^(?:PostgreSQL|MySQL)/.test(name))
      return [
        {
          severity: "warning",
          service,
          key: "volumes",
          text: `the copy of ${name} keeps production's passwords`,
        },
      ];
    const text = `a preview cannot replace the password of this ${name} database, because the command does not start with postgres, mariadbd or mysqld; use the official image's command, with options if needed`;
    return [{ severity: "error", service, key: "command", text }];
  });
}
