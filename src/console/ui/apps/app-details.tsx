/**
 * Shows an app's service names, secrets, pre-deploy command and volumes. Fetches data only for the features that the
 * app uses.
 */

import type { ComponentChildren } from "preact";
import { autoscaleLines } from "../../shared/autoscale.ts";
import type { App } from "../../shared/marathon.ts";
import { usePolledApi } from "../api/live.ts";
import { RunStatus } from "../resources/job-page.tsx";
import { type Job, jobPath, jobSummaryQuery, latestRun, parseJobTimestamp } from "../resources/jobs.ts";
import { type SecretList, SecretState } from "../resources/secrets-page.tsx";
import { type VolumeList, VolumeTable, volumesPollMs } from "../resources/volumes-page.tsx";
import { linkTo } from "../route.ts";
import { Ago, CopyableId, Empty, LoadError } from "../widgets/components.tsx";
import { isNotFound } from "../widgets/list-page.tsx";
import { preDeployJobIdForApp, secretReferencesOf, serviceNamesOf } from "./app-features.ts";

interface AppProps {
  readonly app: App;
  readonly marathon: string;
}

export function AppDetails({ app, marathon }: AppProps) {
  const names = serviceNamesOf(app);
  const hasSecrets = secretReferencesOf(app).length > 0;
  const scaling = autoscaleLines(app);
  if (names.length + scaling.length === 0 && !hasSecrets && app.preDeploy === undefined) return null;
  return (
    <dl class="details">
      {names.length === 0 ? null : (
        <Detail name="Service names">
          <div class="links">
            {names.map((name) => (
              <CopyableId key={name} text={name} />
            ))}
            <span class="quiet">for tasks on hosts with cluster DNS</span>
          </div>
        </Detail>
      )}
      {scaling.length === 0 ? null : (
        <Detail name="Autoscale">
          {scaling.map((line) => (
            <div key={line}>{line}</div>
          ))}
        </Detail>
      )}
      {hasSecrets ? <Secrets app={app} marathon={marathon} /> : null}
      {app.preDeploy === undefined ? null : <PreDeploy app={app} marathon={marathon} />}
    </dl>
  );
}

const Detail = ({ name, children }: { name: string; children: ComponentChildren }) => (
  <>
    <dt class="quiet">{name}</dt>
    <dd>{children}</dd>
  </>
);

function Secrets({ app, marathon }: AppProps) {
  const { secrets = [], missing = [] } =
    usePolledApi<SecretList>(`${marathon}/v2/secrets`, 5_000).value ?? {};
  return (
    <Detail name="Secrets">
      {secretReferencesOf(app).map(({ key, name, uses }) => {
        // A restricted user cannot list another group's secret, so its state is unknown.
        const secret = [...secrets, ...missing].find((one) => one.name === name);
        return (
          <div key={key} class="links">
            <a href={linkTo(["secrets"], { search: name })}>{name}</a>
            <span class="quiet">{uses.length === 0 ? "unused" : `as ${uses.join(", ")}`}</span>
            {secret === undefined ? null : <SecretState secret={secret} app={app.id} />}
          </div>
        );
      })}
    </Detail>
  );
}

function PreDeploy({ app, marathon }: AppProps) {
  const id = preDeployJobIdForApp(app.id);
  const { value: job, error } = usePolledApi<Job>(`${jobPath(marathon, id)}?${jobSummaryQuery}`);
  const run = error === undefined && job?.preDeployOf === app.id ? latestRun(job) : undefined;
  return (
    <Detail name="Pre-deploy">
      <div class="links">
        <code>{app.preDeploy?.cmd ?? app.preDeploy?.args?.join(" ")}</code>
        {error === undefined ? null : (
          <span class="quiet">{isNotFound(error) ? "no runs recorded" : error.message}</span>
        )}
        {run === undefined ? null : (
          <>
            <span class="quiet">last run:</span>
            <RunStatus run={run} />
            <span class="quiet">
              started <Ago at={parseJobTimestamp(run.createdAt)} /> ago
            </span>
            <a href={linkTo(["job", id])}>Runs and logs</a>
          </>
        )}
      </div>
    </Detail>
  );
}

export function AppVolumes({ app, marathon }: AppProps) {
  const live = usePolledApi<VolumeList>(`${marathon}/v2/volumes`, volumesPollMs);
  if (isNotFound(live.error)) return null;
  const volumes = live.value?.volumes.filter(({ appId, apps = [appId] }) => apps.includes(app.id));
  return (
    <section>
      <h2>Volumes</h2>
      <LoadError of={[live]} />
      {volumes === undefined ? null : volumes.length === 0 ? (
        <Empty>Volumes are created when the first instance starts.</Empty>
      ) : (
        <VolumeTable volumes={volumes} backups={live.value?.backups} marathon={marathon} />
      )}
    </section>
  );
}
