/** Persistent volumes: their app, host and usage. */

import type { StatusTone } from "../../shared/app-state.ts";
import { bytes, megabytes } from "../../shared/text.ts";
import { type BackupStatus, backupStatusText, setName, volumeStateText } from "../../shared/volumes.ts";
import { callApi } from "../api/call-api.ts";
import { usePolledApi } from "../api/live.ts";
import { linkTo, linkToApp, type Route } from "../route.ts";
import { useShell } from "../shell.tsx";
import { Ago, CopyableId, Empty, Meter, StatusLabel, Table } from "../widgets/components.tsx";
import { filterBySearch, ListPage } from "../widgets/list-page.tsx";
import { useReplacement } from "./use-replacement.ts";

export interface Volume {
  readonly id: string;
  readonly appId: string;
  readonly containerPath: string;
  /** Set for a group volume, with the apps that use it. */
  readonly group?: string;
  readonly apps?: readonly string[];
  readonly sizeMb: number;
  readonly host: string;
  readonly agentId: string;
  readonly state: "creating" | "attached" | "detached" | "orphaned" | "replaced" | "deleting";
  readonly replacedAt?: string;
  /** The key of its volume set. Absent if the volume is out of use. */
  readonly set?: string;
  readonly backup?: BackupStatus;
  readonly verification?: BackupStatus;
  /** Absent if the agent did not respond. */
  readonly hostPath?: string;
  readonly usedBytes?: number;
  readonly missing?: boolean;
  /** Its host is gone or does not respond. */
  readonly isUnavailable?: boolean;
}

export interface VolumeList {
  readonly volumes: readonly Volume[];
  readonly backups?: { readonly enabled: boolean } | undefined;
}

/** The polling interval for volumes. Each poll makes Marathon query every agent that has a volume. */
export const volumesPollMs = 5_000;

export function VolumesPage({ route, marathon }: { route: Route; marathon: string }) {
  const live = usePolledApi<VolumeList>(`${marathon}/v2/volumes`, volumesPollMs);
  const all = live.value?.volumes ?? [];
  const volumes = filterBySearch(
    route,
    all,
    ({ id, appId, apps = [], host, state, isUnavailable }) =>
      `${id} ${appId} ${apps.join(" ")} ${host} ${state} ${isUnavailable ? "unavailable" : ""}`,
  );
  return (
    <ListPage title="Volumes" route={route} live={live}>
      {volumes.length > 0 ? (
        <VolumeTable volumes={volumes} backups={live.value?.backups} marathon={marathon} />
      ) : (
        <Empty>
          {all.length > 0
            ? "No matching volumes."
            : "No volumes yet. Add a persistent volume to an app to create one."}
        </Empty>
      )}
    </ListPage>
  );
}

const columns = [
  { name: "App" },
  { name: "Volume" },
  { name: "ID", isExtra: true },
  { name: "Host" },
  { name: "State" },
  { name: "Usage" },
  { name: "Backup" },
  { name: "Verified", isExtra: true },
  { name: "Actions" },
];

const moods: Readonly<Record<Volume["state"], StatusTone>> = {
  creating: "wait",
  attached: "good",
  detached: "off",
  orphaned: "wait",
  replaced: "off",
  deleting: "wait",
};

export function VolumeTable({ volumes, backups, marathon }: VolumeList & { marathon: string }) {
  const rows = volumes.map((volume) => ({
    key: volume.id,
    cells: [
      volume.state === "orphaned" || volume.apps?.length === 0 ? (
        volume.appId
      ) : (
        <span key="app">
          {(volume.apps ?? [volume.appId]).flatMap((id, index) => [
            index > 0 ? ", " : null,
            <a key={id} href={linkToApp(id)}>
              {id}
            </a>,
          ])}
        </span>
      ),
      volume.set === undefined ? (
        volume.containerPath
      ) : (
        <a key="name" href={linkTo(["volume", volume.set])}>
          {volume.containerPath}
        </a>
      ),
      <CopyableId key="id" text={volume.id} short />,
      <span key="host" title={volume.hostPath}>
        {volume.host}
      </span>,
      <VolumeState key="state" volume={volume} />,
      <Usage key="usage" volume={volume} />,
      <Backup key="backup" status={volume.backup} />,
      <Backup key="verified" status={volume.verification} />,
      <VolumeActions
        key="actions"
        volume={volume}
        hasBackups={backups?.enabled === true}
        marathon={marathon}
      />,
    ],
  }));
  return <Table label="Volumes" columns={columns} rows={rows} />;
}

function VolumeState({ volume }: { volume: Volume }) {
  const text = volumeStateText(volume, Date.now());
  if (volume.missing) return <StatusLabel tone="bad">data missing</StatusLabel>;
  if (!volume.isUnavailable) return <StatusLabel tone={moods[volume.state]}>{text}</StatusLabel>;
  return isInService(volume) ? (
    <StatusLabel tone="bad">unavailable</StatusLabel>
  ) : (
    <StatusLabel tone="off">{text}, unavailable</StatusLabel>
  );
}

const isInService = ({ state }: Volume): boolean => !["replaced", "deleting", "orphaned"].includes(state);

const Backup = ({ status }: { status: BackupStatus | undefined }) => (
  <span class={status?.failure || status?.overdue ? "wrong" : undefined} title={status?.failure?.message}>
    {backupStatusText(status, Date.now())}
  </span>
);

function Usage({ volume: { usedBytes, sizeMb, group } }: { volume: Volume }) {
  if (group !== undefined) return <span>{usedBytes === undefined ? "usage unknown" : bytes(usedBytes)}</span>;
  if (usedBytes === undefined) return <span class="quiet">{megabytes(sizeMb)}, usage unknown</span>;
  const sizeBytes = sizeMb * 1024 * 1024;
  const isOver = usedBytes > sizeBytes;
  return (
    <span class={isOver ? "wrong" : undefined}>
      <Meter
        all={sizeBytes}
        shares={[{ name: "used", value: usedBytes, variant: isOver ? "bad" : "used" }]}
      />{" "}
      {bytes(usedBytes)} of {megabytes(sizeMb)}
    </span>
  );
}

interface ActionsProps {
  readonly volume: Volume;
  readonly hasBackups: boolean;
  readonly marathon: string;
}

/** Restores the volume's set on another host, and then shows the set's page, which has the progress. */
function Restore({
  volume: { set, backup, containerPath, host, missing },
  hasBackups,
  marathon,
}: ActionsProps) {
  const replace = useReplacement(marathon);
  if (set === undefined) return null;
  if (!hasBackups) return <span>No backups{missing ? "" : `: start ${host}`}</span>;
  const restore = async (): Promise<void> => {
    if (await replace({ action: "restore", target: set })) location.hash = linkTo(["volume", set]);
  };
  return (
    <>
      <button
        type="button"
        class="main"
        aria-label={`Restore volume ${containerPath} of ${setName(set)}`}
        onClick={() => void restore()}
      >
        Restore
      </button>
      <span>
        {backup?.last === undefined ? (
          "no snapshot known"
        ) : (
          <>
            snapshot <Ago at={backup.last.at} /> old
          </>
        )}
      </span>
    </>
  );
}

function VolumeActions({ volume, hasBackups, marathon }: ActionsProps) {
  const { act, ask } = useShell();
  const { id, appId, containerPath, host, state } = volume;
  const name = `volume ${containerPath} of ${appId} on ${host}`;
  const remove = async (force: boolean): Promise<void> => {
    const effect = force
      ? "This gives up the data; to recover it, restore a snapshot instead. The app starts with an empty volume (or another of its detached volumes), and the old data is deleted if the host returns."
      : "All its data will be deleted permanently.";
    const text = `${effect} Its snapshots, if any, are kept. Volume ID: ${id}`;
    const hasBackup = volume.backup?.last !== undefined;
    const unsaved =
      state === "replaced"
        ? "If a restore replaced this volume, it has the only copy of its newest data."
        : "This volume has no backup, so it is the only copy of its data.";
    const answer = hasBackup
      ? { yes: "Delete volume and data" }
      : { warning: unsaved, yes: "Delete without a backup" };
    if (await ask({ title: `Delete ${name}?`, text, ...answer }))
      await act(() =>
        callApi(`${marathon}/v2/volumes/${encodeURIComponent(id)}${force ? "?force=true" : ""}`, "DELETE"),
      );
  };
  const isInUse = state === "attached" || state === "creating";
  // Marathon before 0.4.0 only omits `hostPath`.
  const isLost =
    volume.missing || volume.isUnavailable || (volume.hostPath === undefined && state !== "creating");
  return (
    <span class="links">
      {isLost && <Restore volume={volume} hasBackups={hasBackups} marathon={marathon} />}
      <button
        type="button"
        class={isLost ? "link quiet" : "danger"}
        aria-label={`Delete ${name}`}
        disabled={isInUse || state === "deleting"}
        title={isInUse ? "In use: suspend or destroy the app first" : undefined}
        onClick={() => void remove(false)}
      >
        Delete
      </button>
      {isLost && (
        <button
          type="button"
          class="link quiet"
          aria-label={`Force delete ${name}`}
          onClick={() => void remove(true)}
        >
          Force delete
        </button>
      )}
    </span>
  );
}
