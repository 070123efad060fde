/**
 * Secrets inside a task's commands. A secret variable with a name such as `{{secret:DB_PASSWORD}}` is not set in the
 * container. The agent puts its value wherever that name stands.
 */
import type { CommandInfo, TaskInfo } from "./task.ts";

type Values = ReadonlyMap<string, string>;

const placeholders = /\{\{secret:[\w.]+\}\}/g;

export const placeholderOf = (name: string): string => `{{secret:${name}}}`;
export const hasPlaceholder = (text: string): boolean => text.search(placeholders) !== -1;

export const usesPlaceholders = ({ command }: TaskInfo): boolean =>
  command?.environment?.variables.some(({ name, secret }) => secret && hasPlaceholder(name)) === true;

/** One pass, so that a value is never searched for placeholders. Text that names no secret variable stays. */
const fill = (text: string, values: Values): string =>
  text.replaceAll(placeholders, (name) => values.get(name) ?? name);

/** `values` are the task's secret variables. */
export const fillCommand = (command: CommandInfo, values: Values): CommandInfo => ({
  ...command,
  value: command.value && fill(command.value, values),
  arguments: command.arguments?.map((word) => fill(word, values)),
  environment: {
    variables: (command.environment?.variables ?? []).filter(
      ({ name }) => !(values.has(name) && hasPlaceholder(name)),
    ),
  },
});

/** Fills the Docker parameters and the options of volume drivers. */
export function fillContainer(given: TaskInfo["container"], values: Values): TaskInfo["container"] {
  const container = structuredClone(given);
  const options = (container?.volumes ?? []).flatMap(
    ({ source }) => source?.docker_volume?.driver_options?.parameter ?? [],
  );
  for (const one of [...(container?.docker?.parameters ?? []), ...options])
    one.value = fill(one.value, values);
  return container;
}
