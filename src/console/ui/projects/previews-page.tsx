/** All previews, with their URLs and their expiry. */
import { callApi } from "../api/call-api.ts";
import { usePolledApi } from "../api/live.ts";
import { encodeIdForPath, type Route } from "../route.ts";
import { useShell } from "../shell.tsx";
import { Ago, Empty, StatusLabel, Table } from "../widgets/components.tsx";
import { filterBySearch, ListPage } from "../widgets/list-page.tsx";
import { linkToProject } from "./project.ts";

interface Preview {
  readonly id: string;
  readonly state: string;
  readonly urls: readonly string[];
  readonly expiresAt: string;
  readonly dataFrom?: string;
}

interface PreviewList {
  readonly previews: readonly Preview[];
  readonly readOnly: boolean;
}

const columns = [
  { name: "Preview" },
  { name: "State" },
  { name: "URL" },
  { name: "Data from", isExtra: true },
  { name: "Expires" },
  { name: "Actions" },
];

export function PreviewsPage({ route, marathon }: { route: Route; marathon: string }) {
  const live = usePolledApi<PreviewList>(`${marathon}/v2/previews`);
  const { previews = [], readOnly = true } = live.value ?? {};
  const rows = filterBySearch(route, previews, ({ id, state }) => `${id} ${state}`).map(
    ({ id, state, urls, dataFrom, expiresAt }) => ({
      key: id,
      cells: [
        <a key="id" href={linkToProject(id)}>
          {id}
        </a>,
        <StatusLabel key="state" tone={state === "active" ? "good" : "wait"}>
          {state}
        </StatusLabel>,
        <Urls key="urls" urls={urls} />,
        dataFrom,
        state === "removing" ? null : (
          <span key="expiry">
            in <Ago at={Date.parse(expiresAt)} isFuture />
          </span>
        ),
        readOnly || state === "removing" ? null : <RemoveButton key="remove" id={id} marathon={marathon} />,
      ],
    }),
  );
  return (
    <ListPage title="Previews" route={route} live={live}>
      {previews.length === 0 ? (
        <Empty>
          No previews. Create one with <code>provision app deploy compose.yml --preview NAME</code>.
        </Empty>
      ) : rows.length === 0 ? (
        <Empty>No matching previews.</Empty>
      ) : (
        <Table label="Previews" columns={columns} rows={rows} />
      )}
    </ListPage>
  );
}

function Urls({ urls }: Pick<Preview, "urls">) {
  return (
    <span class="links">
      {urls
        .filter((url) => /^https?:\/\//.test(url))
        .map((url) => (
          <a key={url} href={url} target="_blank" rel="noreferrer">
            {url}
          </a>
        ))}
    </span>
  );
}

function RemoveButton({ id, marathon }: { id: string; marathon: string }) {
  const { act, ask } = useShell();
  const remove = async (): Promise<void> => {
    const text = "Its services, volumes and secrets are deleted permanently. A preview has no backup.";
    if (await ask({ title: `Remove preview ${id}?`, text, yes: "Remove preview" }))
      await act(() => callApi(`${marathon}/v2/previews${encodeIdForPath(id)}`, "DELETE"));
  };
  return (
    <button type="button" class="danger" aria-label={`Remove ${id}`} onClick={() => void remove()}>
      Remove
    </button>
  );
}
