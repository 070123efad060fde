/** What a reporter is: it hears the events of the engine and writes text. */
import type { EngineEvent } from "../engine/api/events.ts";
import type { Masker } from "./mask-secrets.ts";

export interface Reporter {
  report(event: EngineEvent): void;
  /** Nothing is drawn from when it is settled until what it gives is called: a question stands on the screen. */
  hold?(): Promise<() => void>;
  /** What is still to be drawn is drawn. */
  close(): Promise<void>;
}

export interface ReporterOptions {
  readonly kind: "plain" | "terminal" | "json" | "outputs" | "ansible" | "ansible-json";
  /** Of outputs: one line a host. */
  readonly oneLine?: boolean;
  readonly write: (text: string) => void;
  /** Writes to stderr, for formats whose stdout is parsed. */
  readonly writeAside?: (text: string) => void;
  /** Of ansible: these get no line, and a task without lines gets no banner. */
  readonly hiddenStatuses?: readonly string[];
  /** Of ansible-json: with what `set_stats` has noted. */
  readonly showsStats?: boolean;
  readonly colour: boolean;
  /** Of the terminal: read anew each time, as windows are resized. */
  readonly columns: number;
  readonly verbosity: number;
  readonly profile: boolean;
  readonly cwd: string;
  /** Grows while the run goes: secrets are found as vault values are opened. */
  readonly mask: Masker;
  /** Instead of `mask`, for what debug and pause are told to show. */
  readonly debugMask?: Masker | undefined;
}
