/** The replicated databases: the primary, the replicas' lag, the recovery window and the user's databases. */
import type { App } from "../../shared/marathon.ts";
import { bytes, duration } from "../../shared/text.ts";
import { type Live, usePolledApi } from "../api/live.ts";
import { linkTo, linkToApp, type Route } from "../route.ts";
import { Empty, StatusLabel, Table } from "../widgets/components.tsx";
import { filterBySearch, ListPage } from "../widgets/list-page.tsx";

interface Primary {
  readonly host: string;
  readonly majorVersion: number;
  readonly replication: string;
  readonly replicas: readonly {
    host: string;
    isSynchronous: boolean;
    lagBytes: number;
    lagSeconds: number;
  }[];
  readonly databases: readonly { id: string; name: string; bytes: number; replaced: { name: string }[] }[];
  readonly backups: {
    readonly disabledBecause?: string;
    readonly window?: { from: number; to: number };
    readonly archiveFailure?: { message: string };
  };
}

interface Host {
  readonly name: string;
  readonly status?: { readonly state: string; readonly disk: { readonly freeBytes: number } };
}

interface Databases {
  readonly hosts: readonly Host[];
  readonly primary?: Primary;
}

export const useDatabases = (marathon: string | undefined, everyMs?: number): Live<Databases> =>
  usePolledApi<Databases>(marathon === undefined ? undefined : `${marathon}/v2/databases`, everyMs);

const hostColumns = [
  { name: "Host" },
  { name: "Role" },
  { name: "Lag" },
  { name: "Free disk", isNumber: true },
];
const columns = [
  { name: "Service" },
  { name: "Database" },
  { name: "Size", isNumber: true },
  { name: "Replaced copies" },
];

export function DatabasesPage({ route, marathon }: { route: Route; marathon: string }) {
  const live = useDatabases(marathon);
  const { hosts = [], primary } = live.value ?? {};
  const rows = filterBySearch(route, primary?.databases ?? [], ({ id, name }) => `${id} ${name}`).map(
    (one) => ({
      key: one.id,
      cells: [
        <a key="id" href={linkToApp(one.id)}>
          {one.id}
        </a>,
        one.name,
        bytes(one.bytes),
        one.replaced.map(({ name }) => name).join(", "),
      ],
    }),
  );
  return (
    <ListPage title="Databases" route={route} live={live}>
      {hosts.length === 0 ? (
        <Empty>The cluster has no database hosts.</Empty>
      ) : (
        <>
          {primary ? <Summary primary={primary} /> : <p class="alert">No database host reports a primary.</p>}
          <Table
            label="Database hosts"
            columns={hostColumns}
            rows={hosts.map((host) => hostRow(host, primary))}
          />
          {primary && <h2>Services</h2>}
          {rows.length > 0 ? <Table label="Databases" columns={columns} rows={rows} /> : null}
          {primary && rows.length === 0 ? <Empty>No databases to show.</Empty> : null}
        </>
      )}
    </ListPage>
  );
}

function hostRow({ name, status }: Host, primary: Primary | undefined) {
  const replica = primary?.replicas.find(({ host }) => host === name);
  const role =
    name === primary?.host ? "primary" : replica && `${replica.isSynchronous ? "synchronous " : ""}replica`;
  return {
    key: name,
    cells: [
      name,
      <StatusLabel key="role" tone={role ? "good" : "bad"}>
        {role ?? (status ? `not connected (${status.state})` : "not responding")}
      </StatusLabel>,
      replica &&
        (replica.lagBytes === 0
          ? "none"
          : `${bytes(replica.lagBytes)}, ${duration(replica.lagSeconds * 1000)}`),
      status && bytes(status.disk.freeBytes),
    ],
  };
}

const utc = (at: number): string => `${new Date(at).toISOString().slice(0, 19).replace("T", " ")} UTC`;

function Summary({ primary: { majorVersion, replication, backups } }: { primary: Primary }) {
  const { disabledBecause = "there is no backup yet", window, archiveFailure } = backups;
  return (
    <>
      <p>
        PostgreSQL {majorVersion} with {replication} replication. Recovery window:{" "}
        {window ? `${utc(window.from)} to ${utc(window.to)}` : `none (${disabledBecause})`}.
      </p>
      {archiveFailure && <p class="alert">Archiving fails: {archiveFailure.message}</p>}
    </>
  );
}

/** Explains a database app, whose instance is not the server. */
export const DatabaseNote = ({ app }: { app: App }) =>
  app.labels?.["PROVISION_DATABASE"] === "postgres" ? (
    <p>
      This service is a <a href={linkTo(["databases"], { search: app.id })}>replicated database</a>. Its names
      lead to the primary; the instance below is only a client.
    </p>
  ) : null;
