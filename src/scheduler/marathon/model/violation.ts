/** What is wrong with a definition: a path into it, and sentences. */
import type { Violation } from "./api-error.ts";

export const violation = (path: string, ...errors: readonly string[]): Violation => ({ path, errors });

/** Nothing where there are no errors. */
export const violations = (path: string, errors: readonly string[]): readonly Violation[] =>
  errors.length === 0 ? [] : [{ path, errors }];

/** The same, of something that stands at `path` in a larger request. */
export const below = (path: string, { path: inner, errors }: Violation): Violation => ({
  path: path === "" ? inner : inner === "/" ? path : `${path}${inner}`,
  errors,
});

export const repeated = (values: readonly (string | number)[]): boolean =>
  new Set(values).size !== values.length;

export const cyclicDependencies = "Dependency graph has cyclic dependencies.";
