/** The console: one page that shows what its address names. */
import { render } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { AgentPage } from "./agent-page.tsx";
import { AppPage } from "./app-page.tsx";
import { AppsPage } from "./apps-page.tsx";
import { ClusterPage } from "./cluster-page.tsx";
import { EditAppPage, NewAppPage } from "./editor.tsx";
import { FilesPage } from "./files-page.tsx";
import { keepSelection } from "./keep-selection.ts";
import { Keys } from "./keys.tsx";
import { linkTo, type Place } from "./route.ts";
import { ShellAround } from "./shell.tsx";
import { ignoreClicksOnWhatJustCame } from "./steady-clicks.ts";
import { useFocusOnArrival, usePlace, useScrolling } from "./use-place.ts";

const { server = "marathon" } = document.body.dataset;
/** Where Marathon's interface is, on the daemon that served this page. */
const marathon = server === "marathon" ? "" : "/ui/marathon";

interface Part {
  readonly name: string;
  readonly page: string;
  /** The pages that belong to it. */
  readonly pages: readonly string[];
}

const apps: Part = { name: "Apps", page: "apps", pages: ["apps", "app", "new", "edit"] };
const cluster: Part = { name: "Cluster", page: "cluster", pages: ["cluster", "agent"] };
const thisAgent: Part = { name: "This agent", page: "self", pages: ["self"] };
/** The first is where the page opens. */
const parts: Readonly<Record<string, readonly Part[]>> = {
  marathon: [apps, cluster],
  master: [cluster, apps],
  agent: [thisAgent, cluster],
};

function Console() {
  const place = usePlace();
  const known = parts[server] ?? [apps];
  const page = place.parts[0] ?? known[0]?.page ?? "";
  const where = place.parts.slice(1).join("/");
  useScrolling(`${page}/${where}`);
  useFocusOnArrival(`${page}/${where}`);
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
      <ShellAround>
        <Page page={page} place={place} />
      </ShellAround>
      <Keys />
    </>
  );
}

function Page({ page, place }: { page: string; place: Place }) {
  const where = place.parts.join("/");
  switch (page) {
    case "apps":
      // Links to the original's interface may name an app by #/apps/id.
      if (place.parts.length > 1) return <AppPage key={where} place={place} marathon={marathon} />;
      return <AppsPage place={place} marathon={marathon} />;
    case "app":
      return <AppPage key={where} place={place} marathon={marathon} />;
    case "new":
      return <NewAppPage marathon={marathon} />;
    case "edit":
      return <EditAppPage key={where} place={place} marathon={marathon} />;
    case "files":
      return <FilesPage key={where} place={place} />;
    case "agent":
      return (
        <AgentPage
          key={where}
          place={place}
          id={place.parts[1] ?? ""}
          marathon={server === "agent" ? undefined : marathon}
        />
      );
    case "self":
      return <AgentPage place={place} id="self" />;
    default:
      return <ClusterPage place={place} marathon={marathon} />;
  }
}

ignoreClicksOnWhatJustCame();
keepSelection();
render(<Console />, document.body);
