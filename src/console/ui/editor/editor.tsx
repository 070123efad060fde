/**
 * Edits an app as a form or as JSON. The JSON text is the source of truth and the form writes into it, so switching
 * loses nothing.
 */
import { useEffect, useRef, useState } from "preact/hooks";
import {
  definitionText,
  type JsonObject,
  newAppTemplate,
  upgradeLegacyFields,
  withoutResponseOnlyFields,
} from "../../shared/definition.ts";
import type { App } from "../../shared/marathon.ts";
import { ApiRequestError, callApi, type Violation } from "../api/call-api.ts";
import { refreshLiveData, usePolledApi } from "../api/live.ts";
import { confirmDataRisks } from "../apps/confirm-data-risks.ts";
import { encodeIdForPath, linkTo, linkToApp, type Route } from "../route.ts";
import { useShell } from "../shell.tsx";
import { Ago, LoadError } from "../widgets/components.tsx";
import { AppForm } from "./app-form.tsx";
import { discardDraft, loadDraft, type StoredDraft, storeDraft } from "./drafts.ts";
import {
  findJsonPosition,
  type ParsedDefinition,
  parseDefinition,
  type TextPosition,
} from "./json-position.ts";
import { JsonView } from "./json-view.tsx";
import { type MergeResult, mergeDraft } from "./merge-draft.ts";

export function NewAppPage({ marathon }: { marathon: string }) {
  return (
    <main>
      <h1>New app</h1>
      <Editor marathon={marathon} id={undefined} begin={definitionText(newAppTemplate)} version={undefined} />
    </main>
  );
}

export function EditAppPage({ route, marathon }: { route: Route; marathon: string }) {
  const id = `/${route.parts.slice(1).join("/")}`;
  const live = usePolledApi<{ readonly app: App }>(`${marathon}/v2/apps${encodeIdForPath(id)}`, 5_000);
  const first = useRef<App | undefined>(undefined);
  // Ignore cached data from before this page was opened, which may be stale.
  const openedAt = useRef(Date.now());
  if ((live.readAt ?? 0) >= openedAt.current) first.current ??= live.value?.app;
  const newest = live.value?.app;
  return (
    <main>
      <nav class="crumbs" aria-label="Breadcrumb">
        <a href={linkToApp(id)}>{id}</a>
      </nav>
      <h1>Edit {id}</h1>
      <LoadError of={[live]} />
      {first.current === undefined ? null : (
        <Editor
          marathon={marathon}
          id={id}
          begin={definitionText(withoutResponseOnlyFields(first.current))}
          version={first.current.version}
          newest={newest}
        />
      )}
    </main>
  );
}

interface EditorProps {
  readonly marathon: string;
  /** Undefined for a new app. */
  readonly id: string | undefined;
  readonly begin: string;
  /** The app version from which the initial text (`begin`) was made. */
  readonly version: string | undefined;
  readonly newest?: App | undefined;
}

function Editor({ marathon, id, begin, version, newest }: EditorProps) {
  const name = id ?? "new";
  const { ask, showMessage } = useShell();
  const [draft, setDraft] = useState<StoredDraft>(
    () => loadDraft(name) ?? { text: begin, begun: begin, version },
  );
  const [isJson, setJson] = useState(false);
  const [saveError, setSaveError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  const [lastRead, setLastRead] = useState<App>();
  const hasWarnedOfDeletion = useRef(false);
  const area = useRef<HTMLTextAreaElement>(null);
  const parsed = parseDefinition(draft.text);
  const back = id === undefined ? linkTo(["apps"]) : linkToApp(id);
  const write = (text: string): void => {
    const next = { ...draft, text, at: Date.now() };
    setDraft(next);
    storeDraft(name, next);
  };
  const show = (spot: TextPosition): void => {
    setJson(true);
    // Defer the selection, because the text area may not be rendered yet.
    setTimeout(() => selectLine(area.current, draft.text, spot));
  };
  // Use the newer copy of the app. Versions are timestamps, so they compare as strings.
  const known = (lastRead?.version ?? "") > (newest?.version ?? "") ? lastRead : newest;
  const undone = parsed.definition === undefined ? [] : rebaseDraft(known, draft, parsed.definition).undone;
  const save = async (force: boolean): Promise<void> => {
    if (parsed.definition === undefined) return show(parsed.at);
    const noNumber = document.querySelector<HTMLElement>("[data-no-number]");
    if (noNumber !== null) return noNumber.focus();
    const writtenId = String(parsed.definition.id ?? id ?? "");
    // Reject a changed id. Marathon takes the id from the request path, so a user who meant to copy the app would
    // overwrite the original.
    if (id !== undefined && `/${writtenId.replace(/^\/|\/$/g, "")}` !== id)
      return setSaveError(
        new Error(
          `You are editing ${id}, but the JSON has the ID ${writtenId}. To copy an app, paste its JSON into New app.`,
        ),
      );
    setBusy(true);
    try {
      // Reread the app. The page's copy is seconds old, and another user's change must not be overwritten without a
      // warning.
      const read = id === undefined ? undefined : await readApp(marathon, id);
      if (read === "gone" && !hasWarnedOfDeletion.current) {
        hasWarnedOfDeletion.current = true;
        throw new Error(`${id} was destroyed while you were editing it. Save again to recreate it.`);
      }
      const now = (read === "gone" ? undefined : read) ?? known;
      const merged = rebaseDraft(now, draft, parsed.definition);
      if (merged.undone.some((field) => !undone.includes(field))) return setLastRead(now);
      const [path, method] =
        id === undefined
          ? [force ? "?force=true" : "", "POST"]
          : [`${encodeIdForPath(id)}?partialUpdate=false&force=${force}`, "PUT"];
      // A full definition without `instances` would scale the app to 1.
      const instances = merged.definition.instances ?? now?.instances;
      const next = { ...merged.definition, instances };
      if (now !== undefined && !(await confirmDataRisks(ask, { marathon, app: now, next }))) return;
      await callApi(`${marathon}/v2/apps${path}`, method, next, (warnings) =>
        showMessage("Saved with warnings:", warnings),
      );
      discardDraft(name);
      refreshLiveData();
      location.hash = linkToApp(id ?? writtenId);
    } catch (error) {
      setSaveError(error instanceof Error ? error : new Error(String(error)));
    } finally {
      setBusy(false);
    }
  };
  const keys = (event: KeyboardEvent): void => {
    if (event.key === "Escape") location.hash = back;
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) void save(false);
  };
  useEffect(() => {
    if (saveError !== undefined) document.querySelector<HTMLElement>("[aria-invalid=true]")?.focus();
  }, [saveError]);
  const violations = saveError instanceof ApiRequestError ? saveError.violations : [];
  const isLocked = saveError instanceof ApiRequestError && saveError.isLocked;
  return (
    <form
      class="editor"
      noValidate
      onKeyDown={keys}
      onSubmit={(event) => {
        event.preventDefault();
        void save(false);
      }}
    >
      <div class="bar">
        <div class="tabs" role="tablist" aria-label="Editor mode">
          {[false, true].map((json) => (
            <button
              key={String(json)}
              type="button"
              role="tab"
              aria-selected={isJson === json}
              onClick={() => setJson(json)}
            >
              {json ? "JSON" : "Form"}
            </button>
          ))}
        </div>
        {draft.at === undefined ? null : (
          <span class="quiet">
            unsaved draft, edited <Ago at={draft.at} /> ago{" "}
            <button
              type="button"
              onClick={() => {
                discardDraft(name);
                setSaveError(undefined);
                const text = known === undefined ? begin : definitionText(withoutResponseOnlyFields(known));
                setDraft({ text, begun: text, version: known?.version ?? version });
              }}
            >
              Discard draft
            </button>
          </span>
        )}
      </div>
      {isDraftOutdated(draft, known) ? (
        <p role="alert" class="alert">
          This app has changed since you started editing.{" "}
          {undone.length === 0
            ? "Saving keeps those changes."
            : `Saving overwrites the changes to ${undone.join(", ")}.`}
        </p>
      ) : null}
      {saveError === undefined ? null : isLocked ? (
        // Keep this button away from Save, where a second click or Enter would cancel another user's deployment.
        <div role="alert" class="alert" id="refusal">
          <p>A deployment is in progress for {id ?? "this app"}.</p>
          <button type="button" disabled={isBusy} onClick={() => void save(true)}>
            Cancel the deployment and save
          </button>
        </div>
      ) : (
        <SaveErrorAlert
          error={saveError}
          violations={violations}
          text={draft.text}
          show={show}
          isJson={isJson}
        />
      )}
      {isJson ? (
        <JsonView area={area} text={draft.text} parsed={parsed} write={write} />
      ) : parsed.definition === undefined ? (
        <InvalidJsonAlert parsed={parsed} show={show} />
      ) : (
        <AppForm
          isNew={id === undefined}
          draft={{
            definition: upgradeLegacyFields(parsed.definition),
            change: (definition) => write(definitionText(definition)),
            violations,
          }}
        />
      )}
      <div class="choices">
        <a class="button" href={back}>
          Cancel
        </a>
        <button type="submit" class="main" disabled={isBusy}>
          {id === undefined ? "Create" : "Save"}
        </button>
      </div>
    </form>
  );
}

const readApp = (marathon: string, id: string): Promise<App | "gone" | undefined> =>
  callApi<{ readonly app: App }>(`${marathon}/v2/apps${encodeIdForPath(id)}`).then(
    ({ app }) => app,
    (error: unknown) => (error instanceof ApiRequestError && error.status === 404 ? "gone" : undefined),
  );

const isDraftOutdated = ({ version }: StoredDraft, app: App | undefined): boolean =>
  app !== undefined && version !== undefined && app.version !== version;

/** Merges the draft with concurrent changes to the app. `written` is the draft's parsed text. */
function rebaseDraft(app: App | undefined, draft: StoredDraft, written: JsonObject): MergeResult {
  if (app === undefined || !isDraftOutdated(draft, app)) return { definition: written, undone: [] };
  const begun = parseDefinition(draft.begun ?? "{}").definition ?? {};
  // An emptied `instances` field does not count as a change.
  const instances = written.instances ?? begun.instances ?? app.instances;
  return mergeDraft({ begun, draft: { ...written, instances }, now: withoutResponseOnlyFields(app) });
}

interface SaveErrorAlertProps {
  readonly isJson: boolean;
  readonly error: Error;
  readonly violations: readonly Violation[];
  readonly text: string;
  readonly show: (spot: TextPosition) => void;
}

/** Marathon reports a wrong field type as invalid JSON, which would confuse a user of the form. */
const isTypeError = (error: Error): boolean =>
  error instanceof ApiRequestError && error.status === 400 && error.violations.length > 0;

const SaveErrorAlert = ({ error, violations, text, show, isJson }: SaveErrorAlertProps) => (
  <div role="alert" class="alert" id="refusal">
    <p>{!isJson && isTypeError(error) ? "Some fields have invalid values" : error.message}</p>
    {violations.map(({ path, errors }) => {
      const spot = findJsonPosition(text, path);
      return (
        <p key={path}>
          <button type="button" class="link" onClick={() => show(spot)}>
            line {spot.line}
          </button>{" "}
          <code>{path}</code> {errors.join("; ")}
        </p>
      );
    })}
  </div>
);

type InvalidJson = Extract<ParsedDefinition, { definition?: undefined }>;

const InvalidJsonAlert = ({ parsed, show }: { parsed: InvalidJson; show: (spot: TextPosition) => void }) => (
  <p role="alert" class="alert">
    Invalid JSON on{" "}
    <button type="button" class="link" onClick={() => show(parsed.at)}>
      line {parsed.at.line}
    </button>
    : {parsed.why}. Fix it to use the form.
  </p>
);

function selectLine(area: HTMLTextAreaElement | null, text: string, { offset, line }: TextPosition): void {
  if (area === null) return;
  const start = text.lastIndexOf("\n", Math.max(0, offset - 1)) + 1;
  const end = text.indexOf("\n", offset);
  area.focus();
  area.setSelectionRange(start, end < 0 ? text.length : end);
  area.scrollTop = (area.scrollHeight / text.split("\n").length) * Math.max(0, line - 5);
}
