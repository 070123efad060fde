/** Roles that other roles depend on, and when two of them are the same. */
import type { RoleInvocation } from "./model.ts";

type Signed = Pick<RoleInvocation, "role" | "params" | "vars" | "when" | "tags">;

/** The same role with the same parameters has the same. As in Ansible, one that is named by another path is another. */
export const signatureOf = ({ role, params, vars, when, tags }: Signed, named: string): string =>
  JSON.stringify(
    [
      role.dir,
      named.includes("/") ? named : "",
      params,
      vars,
      when.map(({ expression }) => expression),
      tags,
    ],
    (key, value) => (key === "span" ? undefined : value),
  );

/** What a role depends on, in its place: its tags and conditions are theirs, all else they have by `within`. */
export function dependenciesOf(invocation: RoleInvocation): readonly RoleInvocation[] {
  return invocation.role.dependencies.map((dependency) => ({
    ...dependency,
    tags: [...invocation.tags, ...dependency.tags],
    when: [...invocation.when, ...dependency.when],
    within: [...(invocation.within ?? []), invocation],
  }));
}
