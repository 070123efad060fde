import type { WatchEventType } from "./protocol.ts";

export interface WatchEvent {
  /** "lost" means that the session has ended, and the watch with it. */
  readonly type: WatchEventType | "lost";
  readonly path: string;
}

/** Called once, like a ZooKeeper watch. */
export type Watcher = (event: WatchEvent) => void;
export type WatchKind = "data" | "exists" | "children";

const concerned: Readonly<Record<WatchEventType, readonly WatchKind[]>> = {
  created: ["data", "exists"],
  changed: ["data", "exists"],
  deleted: ["data", "exists", "children"],
  children: ["children"],
};

/** The session's watches: which watchers each event goes to, and which paths must be watched again after a reconnect. */
export class WatchRegistry {
  readonly #watchers: Readonly<Record<WatchKind, Map<string, Set<Watcher>>>> = {
    data: new Map(),
    exists: new Map(),
    children: new Map(),
  };

  add(kind: WatchKind, path: string, watcher: Watcher): void {
    const byPath = this.#watchers[kind];
    byPath.getOrInsert(path, new Set()).add(watcher);
  }

  /** Removes and returns the watchers of an event. */
  take(type: WatchEventType, path: string): readonly Watcher[] {
    const found = new Set<Watcher>();
    for (const kind of concerned[type]) {
      for (const watcher of this.#watchers[kind].get(path) ?? []) found.add(watcher);
      this.#watchers[kind].delete(path);
    }
    return [...found];
  }

  /** Removes and returns all watchers, each with its path. */
  takeAll(): readonly (readonly [Watcher, string])[] {
    const found = new Map<Watcher, string>();
    for (const byPath of Object.values(this.#watchers)) {
      for (const [path, watchers] of byPath) {
        for (const watcher of watchers) found.set(watcher, path);
      }
      byPath.clear();
    }
    return [...found];
  }

  paths(kind: WatchKind): readonly string[] {
    return [...this.#watchers[kind].keys()];
  }
}
