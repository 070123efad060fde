/** The console's entry point: a single-page app that renders the page named by the URL. */

import { render } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { AppPage } from "./apps/app-page.tsx";
import { AppsPage } from "./apps/apps-page.tsx";
import { AgentPage } from "./cluster/agent-page.tsx";
import { ClusterPage } from "./cluster/cluster-page.tsx";
import { HostPage } from "./cluster/host-page.tsx";
import { EditAppPage, NewAppPage } from "./editor/editor.tsx";
import { FilesPage } from "./logs/files-page.tsx";
import { PreviewsPage } from "./projects/previews-page.tsx";
import { ProjectPage } from "./projects/project-page.tsx";
import { DatabasesPage, useDatabases } from "./resources/databases-page.tsx";
import { JobPage } from "./resources/job-page.tsx";
import { JobsPage } from "./resources/jobs-page.tsx";
import { SecretsPage } from "./resources/secrets-page.tsx";
import { VolumeSetPage } from "./resources/volume-set-page.tsx";
import { VolumesPage } from "./resources/volumes-page.tsx";
import { linkTo, type Route } from "./route.ts";
import { ShellProvider } from "./shell.tsx";
import { useFocusAfterNavigation, useRoute, useScrollRestoration } from "./use-route.ts";
import { installClickGuard } from "./widgets/click-guard.ts";
import { keepSelection } from "./widgets/keep-selection.ts";
import { KeyboardShortcuts } from "./widgets/keyboard-shortcuts.tsx";

const { server = "marathon" } = document.body.dataset;
/** The path prefix of Marathon's API on the daemon that served this page. */
const marathon = server === "marathon" ? "" : "/ui/marathon";
/** Undefined on an agent, which does not proxy Marathon's API. */
const reachableMarathon = server === "agent" ? undefined : marathon;

interface NavSection {
  readonly name: string;
  readonly page: string;
  /** The pages that belong to this section. */
  readonly pages: readonly string[];
}

const apps: NavSection = { name: "Apps", page: "apps", pages: ["apps", "app", "project", "new", "edit"] };
const previews: NavSection = { name: "Previews", page: "previews", pages: ["previews"] };
const jobs: NavSection = { name: "Jobs", page: "jobs", pages: ["jobs", "job"] };
const volumes: NavSection = { name: "Volumes", page: "volumes", pages: ["volumes", "volume"] };
const databases: NavSection = { name: "Databases", page: "databases", pages: ["databases"] };
const secrets: NavSection = { name: "Secrets", page: "secrets", pages: ["secrets"] };
const cluster: NavSection = { name: "Cluster", page: "cluster", pages: ["cluster", "agent", "host"] };
const thisAgent: NavSection = { name: "This agent", page: "self", pages: ["self"] };
/** The navigation sections for each kind of daemon. The first is the start page. */
const parts: Readonly<Record<string, readonly NavSection[]>> = {
  marathon: [apps, jobs, volumes, databases, secrets, previews, cluster],
  master: [cluster, apps, jobs, volumes, databases, secrets, previews],
  agent: [thisAgent, cluster],
};

function Console() {
  const route = useRoute();
  const hasDatabases = Boolean(useDatabases(reachableMarathon, 60_000).value?.hosts.length);
  const known = (parts[server] ?? [apps]).filter((part) => part !== databases || hasDatabases);
  const page = route.parts[0] ?? known[0]?.page ?? "";
  const where = route.parts.slice(1).join("/");
  useScrollRestoration(`${page}/${where}`);
  useFocusAfterNavigation(`${page}/${where}`);
  useLayoutEffect(() => {
    document.title = [where, page, "Provision"].filter(Boolean).join(" · ");
  }, [where, page]);
  return (
    <>
      <header>
        <nav aria-label="Console">
          {known.map((part) => (
            <a
              key={part.page}
              href={linkTo([part.page])}
              aria-current={part.pages.includes(page) ? "page" : undefined}
            >
              {part.name}
            </a>
          ))}
        </nav>
      </header>
      <ShellProvider>
        <Page page={page} route={route} />
      </ShellProvider>
      <KeyboardShortcuts />
    </>
  );
}

function Page({ page, route }: { page: string; route: Route }) {
  const where = route.parts.join("/");
  switch (page) {
    case "apps":
      // Links to upstream Marathon's UI may name an app as #/apps/id.
      if (route.parts.length > 1) return <AppPage key={where} route={route} marathon={marathon} />;
      return <AppsPage route={route} marathon={marathon} />;
    case "app":
      return <AppPage key={where} route={route} marathon={marathon} />;
    case "project":
      return <ProjectPage key={where} route={route} marathon={marathon} />;
    case "previews":
      return <PreviewsPage route={route} marathon={marathon} />;
    case "new":
      return <NewAppPage marathon={marathon} />;
    case "edit":
      return <EditAppPage key={where} route={route} marathon={marathon} />;
    case "jobs":
      return <JobsPage route={route} marathon={marathon} />;
    case "job":
      return <JobPage key={where} id={route.parts[1] ?? ""} marathon={marathon} />;
    case "volumes":
      return <VolumesPage route={route} marathon={marathon} />;
    case "volume":
      return <VolumeSetPage key={where} target={route.parts[1] ?? ""} marathon={marathon} />;
    case "databases":
      return <DatabasesPage route={route} marathon={marathon} />;
    case "secrets":
      return <SecretsPage route={route} marathon={marathon} />;
    case "files":
      return <FilesPage key={where} route={route} />;
    case "agent":
      return <AgentPage key={where} route={route} id={route.parts[1] ?? ""} marathon={reachableMarathon} />;
    case "host":
      return <HostPage key={where} route={route} marathon={reachableMarathon} />;
    case "self":
      return <AgentPage route={route} id="self" />;
    default:
      return <ClusterPage route={route} marathon={marathon} showsProblems={server === "master"} />;
  }
}

installClickGuard();
keepSelection();
render(<Console />, document.body);
