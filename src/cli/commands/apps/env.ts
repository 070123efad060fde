/** `provision env …`: manages the variables that the cluster stores for a Compose project. */
import type { Command } from "../../io.ts";
import { badUsage, type OptionSpec } from "../../options/parse-options.ts";
import { marathonCommand } from "../marathon/marathon-command.ts";
import { parseAssignments, parseNames } from "./variable-arguments.ts";

const releaseOptions: readonly OptionSpec[] = [
  { long: "dry-run", help: "show which services would restart, without changing anything" },
  {
    long: "timeout",
    takes: "SECONDS",
    help: "how long to wait for the release (default: as for app deploy)",
  },
  { long: "yes", short: "y", help: "confirm a change that needs it, such as a database's password" },
];
const change = async () => await import("./env-change.ts");

/** An assignment in the project's place must not appear in an error. */
function checkProject([project = ""]: readonly string[]): void {
  if (project.includes("="))
    throw badUsage("the project comes first", undefined, "provision env set /PROJECT NAME=VALUE");
}

export const envCommand: Command = marathonCommand({
  name: "env",
  subcommands: {
    set: {
      takes: "PROJECT NAME[=VALUE]…",
      summary:
        "Set variables and release them; a NAME without a value reads it from standard input or a prompt",
      specs: releaseOptions,
      check: (words) => {
        checkProject(words);
        const bare = [...parseAssignments(words.slice(1)).values()].filter((value) => value === undefined);
        if (bare.length > 1)
          throw badUsage(
            "only one value can come from standard input",
            undefined,
            "write NAME=VALUE, or set the variables one at a time",
          );
      },
      load: async () => (await change()).setVariables,
    },
    unset: {
      takes: "PROJECT NAME…",
      summary: "Remove variables and release the change",
      specs: releaseOptions,
      check: (words) => {
        checkProject(words);
        parseNames(words.slice(1));
      },
      load: async () => (await change()).unsetVariables,
    },
    list: {
      takes: "PROJECT",
      summary: "List a project's variables and the services that use them, without the values",
      specs: [{ long: "json", help: "print JSON" }],
      load: async () => (await import("./env-list.ts")).listProjectVariables,
    },
  },
  synonyms: {
    add: "set",
    put: "set",
    get: "list",
    ls: "list",
    show: "list",
    rm: "unset",
    delete: "unset",
    remove: "unset",
  },
});
