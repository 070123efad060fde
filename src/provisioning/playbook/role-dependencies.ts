/** Roles that other roles depend on, and when two of them are the same. */
import type { MapNode } from "../source/node.ts";
import type { IncludeRole, Inherited, Role, RoleInvocation } from "./model.ts";

type Signed = Pick<RoleInvocation, "role" | "params" | "vars" | "when" | "tags">;

const byName = (map: MapNode | undefined) =>
  map?.entries.toSorted((a, b) => (String(a.key.value) < String(b.key.value) ? -1 : 1));

/** The same role with the same parameters has the same. As in Ansible, one that is named by another path is another. */
export const signatureOf = ({ role, params, vars, when, tags }: Signed, named: string): string =>
  JSON.stringify(
    [
      role.dir,
      named.includes("/") ? named : "",
      byName(params),
      byName(vars),
      when.map(({ expression }) => expression),
      tags,
    ],
    (key, value) => (key === "span" ? undefined : value),
  );

/** The same for import_role and include_role, which count each other's uses, and not those under `roles:`. Their conditions and tags make no other use. */
export const signatureAmongTasks = (
  role: Role,
  { tasksFrom, varsFrom, defaultsFrom, handlersFrom }: Omit<Parameters<IncludeRole["load"]>[0], "role">,
  { vars }: Inherited,
): string =>
  JSON.stringify([
    tasksFrom,
    varsFrom,
    defaultsFrom,
    handlersFrom,
    signatureOf({ role, params: undefined, vars, when: [], tags: [] }, ""),
  ]);

/** What a role depends on, in its place: its tags and conditions are theirs, all else they have by `within`. */
export function dependenciesOf(invocation: RoleInvocation): readonly RoleInvocation[] {
  return invocation.role.dependencies.map((dependency) => ({
    ...dependency,
    tags: [...invocation.tags, ...dependency.tags],
    when: [...invocation.when, ...dependency.when],
    isDependency: true,
    within: [...(invocation.within ?? []), invocation],
  }));
}

/** Each behind what it depends on. */
export const withAllDependencies = (invocation: RoleInvocation): readonly RoleInvocation[] => [
  ...dependenciesOf(invocation).flatMap(withAllDependencies),
  invocation,
];
