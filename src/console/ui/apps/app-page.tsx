/** One app: its status, why it is waiting, and the actions on it. */

import { useEffect, useState } from "preact/hooks";
import { appStateOf } from "../../shared/app-state.ts";
import { definitionText, withoutResponseOnlyFields } from "../../shared/definition.ts";
import { instanceSizeText } from "../../shared/instance-size.ts";
import type { App, Deployment, FailedDeployment, Info, Queue } from "../../shared/marathon.ts";
import { plural } from "../../shared/text.ts";
import { ApiRequestError, callApi } from "../api/call-api.ts";
import { usePolledApi } from "../api/live.ts";
import { AppLogs, streams } from "../logs/app-logs.tsx";
import { AppGraphPanel } from "../monitoring/graphs.tsx";
import { linkToProject, projectOf } from "../projects/project.ts";
import { DatabaseNote } from "../resources/databases-page.tsx";
import { encodeIdForPath, linkTo, linkToApp, type Route } from "../route.ts";
import { useShell } from "../shell.tsx";
import { replaceRoute } from "../use-route.ts";
import { Ago, CopyableId, LoadError, StatusLabel } from "../widgets/components.tsx";
import { AppDetails, AppVolumes } from "./app-details.tsx";
import { AppDiagnosis } from "./app-diagnosis.tsx";
import { hasPersistentVolumes, isInternal, mayKeepData } from "./app-features.ts";
import { Deployments, LastFailedDeployment } from "./deployments.tsx";
import { Failures } from "./failures.tsx";
import { History } from "./history.tsx";
import { Instances } from "./instances.tsx";
import { ScalingDecisions } from "./scaling-decisions.tsx";
import { Versions } from "./versions.tsx";

const tabs = ["instances", "graphs", "logs", "failures", "history", "configuration", "versions"] as const;

export function AppPage({ route, marathon }: { route: Route; marathon: string }) {
  const id = `/${route.parts.slice(1).join("/").replace(/^\/+/, "")}`;
  const path = `${marathon}/v2/apps${encodeIdForPath(id)}`;
  const live = usePolledApi<{ readonly app: App }>(`${path}?embed=app.waitsFor`);
  const queue = usePolledApi<Queue>(`${marathon}/v2/queue?embed=lastUnusedOffers`);
  const deployments = usePolledApi<readonly Deployment[]>(
    `${marathon}/v2/deployments?embed=reverts&embed=readOnly`,
  );
  const failed = usePolledApi<readonly FailedDeployment[]>(`${marathon}/v2/deployments/failed`, 5_000);
  const info = usePolledApi<Info>(`${marathon}/v2/info`, 10_000);
  const isGone = live.error instanceof ApiRequestError && live.error.status === 404;
  const group = usePolledApi<{ readonly id?: string }>(
    isGone ? `${marathon}/v2/groups${encodeIdForPath(id)}?embed=group.groups` : undefined,
    10_000,
  );
  const isGroup = isGone && group.value?.id === id;
  useEffect(() => {
    if (isGroup) replaceRoute(linkTo(["apps"], { search: `${id}/` }));
  }, [isGroup, id]);
  const app = live.value?.app;
  if (isGone || app === undefined)
    return (
      <main>
        <Crumbs id={id} />
        {isGone ? <h1>There is no app {id}.</h1> : <LoadError of={[live]} />}
        {isGone ? <LastFailedDeployment id={id} all={failed.value ?? []} /> : null}
      </main>
    );
  const entry = queue.value?.queue.find((one) => one.app.id === id);
  const state = appStateOf(app, entry);
  const tab = tabs.find((name) => name === route.query.get("tab")) ?? "instances";
  const ofApp = (deployments.value ?? []).filter(({ affectedApps }) => affectedApps.includes(id));
  const project = projectOf(app);
  const decisions = app.autoscaleStatus?.decisions ?? [];
  const framework = info.value?.frameworkId ?? undefined;
  return (
    <main>
      <Crumbs id={id} />
      <LoadError of={[live, queue, deployments]} />
      <div class="bar">
        <h1>
          <CopyableId text={id} />
        </h1>
        <StatusLabel tone={state.tone}>{state.word}</StatusLabel>
        {isInternal(app) ? (
          <span class="badge" title="The cluster firewall blocks outside connections to this app's ports">
            internal
          </span>
        ) : null}
        <span class="quiet">
          {app.tasksRunning} of {plural(app.instances, "instance")}, each {instanceSizeText(app)}
          {app.ports.length === 0
            ? ""
            : `, service ${app.ports.length === 1 ? "port" : "ports"} ${app.ports.join(", ")}`}
        </span>
        {project && <a href={linkToProject(project)}>Project {project}</a>}
      </div>
      <DatabaseNote app={app} />
      <Actions app={app} path={path} marathon={marathon} />
      <AppDetails app={app} marathon={marathon} />
      <Deployments all={ofApp} marathon={marathon} />
      <LastFailedDeployment id={id} version={app.version} all={failed.value ?? []} />
      <AppDiagnosis app={app} entry={entry} framework={framework} marathon={marathon} />
      <nav class="tabs" aria-label="App sections">
        {tabs.map((name) => (
          <a
            key={name}
            href={linkToApp(id, { tab: name === "instances" ? "" : name })}
            aria-current={name === tab ? "page" : undefined}
          >
            {name}
          </a>
        ))}
      </nav>
      {tab === "instances" ? (
        <Instances app={app} path={path} marathon={marathon} framework={framework} />
      ) : null}
      {tab === "instances" && hasPersistentVolumes(app) ? <AppVolumes app={app} marathon={marathon} /> : null}
      {tab === "graphs" ? (
        <AppGraphPanel id={id} route={route} marathon={marathon} scalings={decisions} />
      ) : null}
      {tab === "graphs" ? <ScalingDecisions decisions={decisions} /> : null}
      {tab === "logs" ? (
        <AppLogs
          app={app}
          framework={framework}
          file={streams.find((name) => name === route.query.get("file"))}
        />
      ) : null}
      {tab === "failures" ? <Failures id={id} marathon={marathon} /> : null}
      {tab === "history" ? <History id={id} marathon={marathon} /> : null}
      {tab === "configuration" ? <Configuration app={app} /> : null}
      {tab === "versions" ? (
        <Versions app={app} marathon={marathon} path={path} failed={failed.value ?? []} />
      ) : null}
    </main>
  );
}

const Crumbs = ({ id }: { id: string }) => (
  <nav class="crumbs" aria-label="Groups">
    <a href={linkTo(["apps"])}>Apps</a>
    {id
      .split("/")
      .slice(1, -1)
      .map((name, index, names) => (
        <a
          key={names.slice(0, index + 1).join("/")}
          href={linkTo(["apps"], { search: `/${names.slice(0, index + 1).join("/")}/` })}
        >
          {name}
        </a>
      ))}
  </nav>
);

const forced = (path: string, force: boolean): string => (force ? `${path}?force=true` : path);

/** The app's last nonzero instance count, from its version history. */
async function countBefore(path: string): Promise<number | undefined> {
  const { versions } = await callApi<{ readonly versions: readonly string[] }>(`${path}/versions`);
  for (const version of versions) {
    const { instances } = await callApi<App>(`${path}/versions/${encodeURIComponent(version)}`);
    if (instances > 0) return instances;
  }
  return undefined;
}

function Actions({ app, path, marathon }: { app: App; path: string; marathon: string }) {
  const { act, ask } = useShell();
  const [typed, setTyped] = useState<string>();
  const scaleTo = (instances: number) =>
    act((force, warn) => callApi(forced(path, force), "PATCH", { instances }, warn));
  // A dry run shows whether Marathon refuses a second instance on the app's volumes, or warns about it.
  const confirmScale = async (instances: number): Promise<boolean> => {
    if (instances <= 1 || app.instances > 1 || !mayKeepData(app)) return true;
    const warnings: string[] = [];
    const plan = () =>
      callApi(`${marathon}/v2/plan`, "PUT", [{ id: app.id, instances }], (texts) => warnings.push(...texts));
    if (!(await act(plan))) return false;
    if (warnings.length === 0) return true;
    const title = `Scale ${app.id} to ${instances} instances?`;
    return await ask({
      title,
      text: "After this change:",
      warning: warnings.join(". "),
      yes: "Scale anyway",
    });
  };
  const scale = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (typed === undefined || !(await confirmScale(Number(typed)))) return;
    if (await scaleTo(Number(typed))) setTyped(undefined);
  };
  const resume = () =>
    act(async (force, warn) => {
      const instances = await countBefore(path);
      if (instances === undefined)
        throw new Error("This app has no previous instance count. Enter a number and click Scale.");
      return await callApi(forced(path, force), "PATCH", { instances }, warn);
    });
  const suspend = async (): Promise<void> => {
    const text = `This stops ${plural(app.instances, "instance")} until you resume the app.`;
    if (await ask({ title: `Suspend ${app.id}?`, text, yes: "Suspend app" })) await scaleTo(0);
  };
  const destroy = async (): Promise<void> => {
    const kept = hasPersistentVolumes(app)
      ? " Its volumes are kept until you delete them on the Volumes page."
      : "";
    const text = `This stops ${plural(app.instances, "instance")} and deletes the app.${kept}`;
    if (!(await ask({ title: `Destroy ${app.id}?`, text, yes: "Destroy app" }))) return;
    if (await act(() => callApi(path, "DELETE"))) location.hash = linkTo(["apps"]);
  };
  return (
    <form class="actions" onSubmit={(event) => void scale(event)}>
      <label>
        Instances{" "}
        <input
          type="number"
          name="instances"
          min={0}
          required
          value={typed ?? app.instances}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <button type="submit">Scale</button>
      {app.instances === 0 ? (
        <button type="button" onClick={() => void resume()}>
          Resume
        </button>
      ) : (
        <button type="button" onClick={() => void suspend()}>
          Suspend
        </button>
      )}
      <button
        type="button"
        onClick={() =>
          void act((force, warn) => callApi(forced(`${path}/restart`, force), "POST", undefined, warn))
        }
      >
        Restart
      </button>
      <a class="button" href={linkTo(["edit", ...app.id.split("/").filter(Boolean)])}>
        Edit
      </a>
      <button type="button" class="danger" onClick={() => void destroy()}>
        Destroy
      </button>
    </form>
  );
}

export const Configuration = ({ app }: { app: App }) => (
  <section aria-label="Configuration">
    <p class="quiet">
      Last changed <Ago at={app.version} /> ago.{" "}
      <a class="button" href={linkTo(["edit", ...app.id.split("/").filter(Boolean)])}>
        Edit
      </a>
    </p>
    <pre>{definitionText(withoutResponseOnlyFields(app))}</pre>
  </section>
);
