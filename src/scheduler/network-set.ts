/**
 * The Compose networks that a container is on, such as "back,front", or "internal:jail" if all of them are internal.
 * It is empty for a container that may reach its whole group.
 *
 * A Docker label carries it, because app labels change in place, and a running container cannot change its subnet.
 */
export type NetworkSet = string;

type Parameter = { readonly key: string; readonly value: string };
type Container = { readonly docker?: { readonly parameters?: readonly Parameter[] | undefined } | undefined };

const labelPrefix = "provision.networks=";
const internalPrefix = "internal:";

export const networkSetParameter = (names: readonly string[], isInternal: boolean): Parameter => ({
  key: "label",
  value: `${labelPrefix}${isInternal ? internalPrefix : ""}${names.join()}`,
});

export const networkSetOf = (container: Container | undefined): NetworkSet =>
  container?.docker?.parameters
    ?.findLast(({ key, value }) => key === "label" && value.startsWith(labelPrefix))
    ?.value.slice(labelPrefix.length) ?? "";

export const isInternalSet = (set: NetworkSet): boolean => set.startsWith(internalPrefix);

const namesIn = (set: NetworkSet): readonly string[] => set.replace(internalPrefix, "").split(",");

/** Whether a container may connect to another one of its group. */
export function canReach(client: NetworkSet, server: NetworkSet): boolean {
  if (client === "" || server === "") return !isInternalSet(client);
  return namesIn(client).some((name) => namesIn(server).includes(name));
}
