import type { MarathonClient } from "../../../cluster/client/marathon-client.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";
import type { PreparedRun } from "../../run/prepare-run.ts";

/** The context passed to a subcommand of `provision app`. */
export interface AppCommandContext {
  readonly marathon: MarathonClient;
  /** The name or address by which this machine reaches a master. Through SSH, it is known after the first request. */
  readonly masterAddress?: () => string | undefined;
  /** The inventory and its connection settings. Undefined if Marathon is reached by URL. */
  readonly cluster?: PreparedRun | undefined;
  readonly options: ParsedOptions;
  /** The positional arguments after the subcommand. */
  readonly words: readonly string[];
  /** `--timeout`: how long to wait for a deployment to finish. */
  readonly seconds?: number | undefined;
  /** Replaces the default of `--timeout`. */
  readonly defaultSeconds?: number;
  /** The group of the Compose project that the command releases as a whole. */
  readonly project?: string | undefined;
  /** The apps that a deploy leaves on their pinned build without asking the registry. */
  readonly keptBuilds?: ReadonlySet<string>;
  readonly io: CliIo;
}
