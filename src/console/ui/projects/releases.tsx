/** A project's releases, with the button that restores one. */
import { useState } from "preact/hooks";
import type { StatusTone } from "../../shared/app-state.ts";
import { callApi } from "../api/call-api.ts";
import { usePolledApi } from "../api/live.ts";
import { type PlanWithRisks, risksIn } from "../apps/confirm-data-risks.ts";
import { encodeIdForPath } from "../route.ts";
import { useShell } from "../shell.tsx";
import { Ago, Empty, LoadError, StatusLabel, Table } from "../widgets/components.tsx";
import { isNotFound } from "../widgets/list-page.tsx";
import { shortNameOf } from "./project.ts";

interface Release {
  readonly id: number;
  readonly time: string;
  readonly user?: string;
  readonly commit?: string;
  readonly isDirty?: boolean;
  readonly services: readonly { readonly appId: string; readonly change: "added" | "changed" | "removed" }[];
  /** The names that it set or unset. */
  readonly changedVariables?: readonly string[];
  readonly state: "deploying" | "current" | "superseded" | "failed";
  /** The release that this one brought back. */
  readonly restores?: number;
  readonly isRestorable: boolean;
  /** Why it cannot be restored. */
  readonly problem?: string;
}

interface ReleasesProps {
  readonly id: string;
  readonly marathon: string;
  readonly isReadOnly: boolean;
}

const moods: Readonly<Record<Release["state"], StatusTone>> = {
  deploying: "wait",
  current: "good",
  superseded: "off",
  failed: "bad",
};
const shownAtFirst = 4;
const columns = ["Release", "State", "Changes", "Actions"].map((name) => ({ name }));

export function Releases({ id, marathon, isReadOnly }: ReleasesProps) {
  const path = `${marathon}/v2/releases${encodeIdForPath(id)}`;
  const live = usePolledApi<{ readonly releases: readonly Release[] }>(path);
  const [showsAll, setShowsAll] = useState(false);
  const rollBack = useRollback(id, path);
  const releases = isNotFound(live.error) ? [] : live.value?.releases;
  const rows = (releases ?? []).map((release, index) => {
    // The current release is worth restoring only after a later one has failed or stalled.
    const isOffered = !isReadOnly && index > 0 && ["current", "superseded"].includes(release.state);
    return {
      key: String(release.id),
      cells: [
        <Origin key="origin" release={release} />,
        <StatusLabel key="state" tone={moods[release.state]}>
          {release.state}
        </StatusLabel>,
        changesText(release),
        isOffered && (
          <button
            key="restore"
            type="button"
            aria-label={`Roll back to release ${release.id}`}
            disabled={!release.isRestorable}
            title={release.problem}
            onClick={() => void rollBack(release)}
          >
            Roll back
          </button>
        ),
      ],
    };
  });
  return (
    <section>
      <h2>Releases</h2>
      {isNotFound(live.error) ? null : <LoadError of={[live]} />}
      {releases === undefined ? null : rows.length === 0 ? (
        <Empty>No releases are on record. The next provision app deploy adds one.</Empty>
      ) : (
        <Table label="Releases" columns={columns} rows={showsAll ? rows : rows.slice(0, shownAtFirst)} />
      )}
      {rows.length > shownAtFirst && (
        <button type="button" class="link" onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? "Show fewer" : `Show all ${rows.length} releases`}
        </button>
      )}
    </section>
  );
}

const Origin = ({ release: { id, time, user, commit, isDirty } }: { release: Release }) => (
  <>
    <b>{id}</b> {commit && <code title={commit}>{commit.slice(0, 7)}</code>}
    {isDirty && <span class="quiet"> with uncommitted changes</span>}
    <div class="quiet">
      <Ago at={time} /> ago{user && ` by ${user}`}
    </div>
  </>
);

function changesText({ services, restores, changedVariables }: Release): string {
  const changes = [...Map.groupBy(services, ({ change }) => change)].map(
    ([change, own]) => `${change} ${own.map(({ appId }) => shortNameOf(appId)).join(", ")}`,
  );
  return [
    ...(restores === undefined ? [] : [`restored release ${restores}`]),
    ...(changedVariables === undefined ? [] : [`variables ${changedVariables.join(", ")}`]),
    ...changes,
  ].join("; ");
}

/** Returns a function that shows the result of a dry run, and restores the release once the user confirms. */
function useRollback(id: string, path: string): (release: Release) => Promise<void> {
  const { act, ask } = useShell();
  return async (release) => {
    const request = `${path}?to=${release.id}`;
    const warnings: string[] = [];
    let items: readonly string[] = [];
    // With `force`, a running deployment does not hide the plan. The real request asks before it cancels one.
    const plan = async (): Promise<void> => {
      const warn = (texts: readonly string[]): void => void warnings.push(...texts);
      const dryRun = `${request}&dryRun=true&force=true`;
      const result = await callApi<PlanWithRisks & { readonly plan: readonly string[] }>(
        dryRun,
        "POST",
        undefined,
        warn,
      );
      items = result.plan;
      warn(risksIn(result));
    };
    if (!(await act(plan))) return;
    const isConfirmed = await ask({
      title: `Roll ${id} back to release ${release.id}?`,
      text: "The data in volumes stays as it is.",
      items,
      warning: warnings.join(". ") || undefined,
      yes: "Roll back project",
    });
    if (isConfirmed) await act((force) => callApi(force ? `${request}&force=true` : request, "POST"));
  };
}
