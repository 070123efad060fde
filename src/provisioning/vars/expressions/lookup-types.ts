/** What a lookup is: terms and options in, values of the controller out. */
import type { Runtime, Source } from "./runtime.ts";
import type { Value } from "./value.ts";

export interface LookupCall {
  readonly terms: readonly Value[];
  /** The one term is a mapping behind `with_…`, which a plugin gets in place of the list of terms. */
  readonly isBareMapping?: boolean;
  readonly options: ReadonlyMap<string, Value>;
  readonly renderer: Runtime;
  /** Of a term by its place, of an option by its name. */
  readonly sourceOf?: (at: number | string) => Source | undefined;
  /** The folder of roles and playbooks that files are looked for in. Default: files. */
  readonly folder?: "files" | "templates" | "vars" | undefined;
}
export type Lookup = (call: LookupCall) => readonly Value[];
