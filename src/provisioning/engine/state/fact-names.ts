/** A fact has two names: one in `ansible_facts`, and one as a variable. */
import type { JsonObject } from "../../../base/json.ts";

/** These facts are variables without the prefix `ansible_`. Roles ask them whether facts have been gathered. */
export const tellsOfGathering = (name: string): boolean =>
  name === "gather_subset" || name === "module_setup";

/** By their names in `ansible_facts`. */
export const bareNames = (facts: JsonObject): JsonObject =>
  Object.fromEntries(Object.entries(facts).map(([name, value]) => [name.replace(/^ansible_/, ""), value]));

/** Gathered facts by the names of their variables. */
export const prefixed = (facts: JsonObject): JsonObject =>
  Object.fromEntries(
    Object.entries(facts).map(([name, value]) => [tellsOfGathering(name) ? name : `ansible_${name}`, value]),
  );

/** Whether gathering could give a variable of this name. */
export const isLikeGathered = (name: string): boolean =>
  name.startsWith("ansible_") || tellsOfGathering(name);
