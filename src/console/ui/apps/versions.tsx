/** The versions of an app, each with the changes that a rollback would make and a button to roll back. */
import { structuredPatch } from "diff";
import { useState } from "preact/hooks";
import { withoutResponseOnlyFields } from "../../shared/definition.ts";
import type { App, FailedDeployment } from "../../shared/marathon.ts";
import { duration, plural } from "../../shared/text.ts";
import { callApi } from "../api/call-api.ts";
import { usePolledApi } from "../api/live.ts";
import { useShell } from "../shell.tsx";
import { Ago, Empty } from "../widgets/components.tsx";
import { confirmDataRisks } from "./confirm-data-risks.ts";

interface VersionList {
  readonly versions: readonly string[];
  readonly givenUp?: readonly string[];
}

export function Versions({
  app,
  marathon,
  path,
  failed,
}: {
  app: App;
  marathon: string;
  path: string;
  failed: readonly FailedDeployment[];
}) {
  const { value, error } = usePolledApi<VersionList>(`${path}/versions?embed=givenUp`, 10_000);
  const hasFailed = (version: string) =>
    failed.some((one) => one.appId === app.id && one.version === version);
  const [chosen, choose] = useState<string>();
  const others = (value?.versions ?? []).filter((version) => version !== app.version);
  const shown =
    chosen !== undefined && others.includes(chosen)
      ? chosen
      : (others.find((one) => !hasFailed(one) && value?.givenUp?.includes(one) !== true) ?? others[0]);
  if (error !== undefined) return <Empty>{error.message}</Empty>;
  if (shown === undefined) return value === undefined ? null : <Empty>No previous versions.</Empty>;
  return (
    <section aria-label="Versions" class="versions">
      <ul>
        <li>
          current for <Ago at={app.version} />
        </li>
        {others.map((version) => (
          <li key={version}>
            <button type="button" aria-pressed={version === shown} onClick={() => choose(version)}>
              <Ago at={version} /> ago{clockOf(version, others)}
              {hasFailed(version) ? ", failed" : ""}
            </button>
          </li>
        ))}
      </ul>
      <Comparison
        key={shown}
        app={app}
        marathon={marathon}
        path={path}
        version={shown}
        stay={() => choose(shown)}
      />
    </section>
  );
}

/** Returns the version's time of day as a label suffix if another version shows the same age, and otherwise "". */
function clockOf(version: string, all: readonly string[]): string {
  const now = Date.now();
  const ageOf = (one: string): string => duration(now - Date.parse(one));
  const isAlike = all.some((one) => one !== version && ageOf(one) === ageOf(version));
  return isAlike ? `, ${new Date(version).toLocaleTimeString("en-GB")}` : "";
}

interface ComparisonProps {
  readonly app: App;
  readonly marathon: string;
  readonly path: string;
  readonly version: string;
  /** Keeps this version selected when new versions appear. */
  readonly stay: () => void;
}

function Comparison({ app, marathon, path, version, stay }: ComparisonProps) {
  const { act, ask } = useShell();
  const past = usePolledApi<Pick<App, "instances">>(
    `${path}/versions/${encodeURIComponent(version)}`,
    60_000,
  );
  if (past.value === undefined) return <Empty>{past.error?.message ?? "…"}</Empty>;
  const lines = changedLines(sortedDefinitionText(app), sortedDefinitionText(past.value));
  const rollBack = async (): Promise<void> => {
    stay();
    // A rollback also restores the instance count, and the previous version is often a suspended one.
    const text = `That version has 0 instances, so rolling back stops ${plural(app.instances, "instance")}.`;
    const endsAll = past.value?.instances === 0 && app.instances > 0;
    if (endsAll && !(await ask({ title: `Suspend ${app.id}?`, text, yes: "Roll back and suspend" }))) return;
    let isConfirmed = false;
    const check = async (): Promise<void> => {
      isConfirmed = await confirmDataRisks(ask, { marathon, app, next: { version } });
    };
    if ((await act(check)) && isConfirmed)
      await act((force, warn) => callApi(`${path}?force=${force}`, "PUT", { version }, warn));
  };
  return (
    <div>
      <div class="bar">
        <h2>Rollback changes</h2>
        <button type="button" onClick={() => void rollBack()}>
          Roll back to this version
        </button>
      </div>
      {lines.length === 0 ? (
        <Empty>No differences.</Empty>
      ) : (
        <pre class="diff">
          {lines.map((line, index) => (
            <span key={index} class={diffClasses[line[0] ?? ""] ?? "same"}>
              {line}
              {"\n"}
            </span>
          ))}
        </pre>
      )}
    </div>
  );
}

/** Serializes with sorted keys. A version read from the store has another key order, which is not a change. */
function sortedDefinitionText(app: object): string {
  const sorted = (_key: string, value: unknown): unknown =>
    typeof value !== "object" || value === null || Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  return `${JSON.stringify(withoutResponseOnlyFields(app), sorted, 2)}\n`;
}

const diffClasses: Readonly<Record<string, string>> = { "+": "added", "-": "removed" };

/** A diff with three lines of context. */
const changedLines = (now: string, then: string): readonly string[] =>
  structuredPatch("", "", now, then, "", "", { context: 3 }).hunks.flatMap(({ lines }, index) =>
    index === 0 ? lines : ["…", ...lines],
  );
