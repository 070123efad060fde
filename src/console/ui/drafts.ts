/** What is half written survives Escape and a reload, but not the browser's window: definitions may hold secrets. */

export interface KeptDraft {
  readonly text: string;
  /** Of the app that it began with. */
  readonly version?: string | undefined;
  /** The text that it began with. */
  readonly begun?: string | undefined;
  /** Milliseconds since 1970; undefined: nothing was written yet. */
  readonly at?: number | undefined;
}

const keyOf = (name: string): string => `draft ${name}`;

/** A browser may deny its storage, or have no room in it: one can still edit then, only no draft is kept. */
function withStorage<T>(work: (storage: Storage) => T): T | undefined {
  try {
    return work(sessionStorage);
  } catch {
    return undefined;
  }
}

export const keptDraft = (name: string): KeptDraft | undefined =>
  withStorage((storage) => {
    const text = storage.getItem(keyOf(name));
    return text === null ? undefined : (JSON.parse(text) as KeptDraft);
  });

export const keepDraft = (name: string, draft: KeptDraft): void =>
  withStorage((storage) => storage.setItem(keyOf(name), JSON.stringify(draft)));

export const forgetDraft = (name: string): void => withStorage((storage) => storage.removeItem(keyOf(name)));
