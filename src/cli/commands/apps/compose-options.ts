import type { OptionSpec } from "../../options/parse-options.ts";

/** Docker Compose's options that select a project. */
export const composeOptions: readonly OptionSpec[] = [
  {
    long: "project-name",
    takes: "NAME",
    yieldsPrefix: true,
    help: "name the Compose project and its group (default: its name key, or the directory's name)",
  },
  { long: "profile", takes: "NAME", yieldsPrefix: true, help: "enable a Compose profile; repeatable" },
  {
    long: "env-file",
    takes: "FILE",
    yieldsPrefix: true,
    help: "read Compose variables from FILE instead of .env; repeatable",
  },
];

/** The options of `app deploy` that change the variables that the cluster stores. */
export const variableOptions: readonly OptionSpec[] = [
  {
    long: "set",
    takes: "NAME[=VALUE]",
    help: "set a project's variable, as env set does; without VALUE, take it from this machine again; repeatable",
  },
  { long: "unset", takes: "NAME", help: "remove a project's variable, as env unset does; repeatable" },
];
