import type { WriteStep } from "./step.ts";

/**
 * In the private folder: each new file gets the ACL of the one that it replaces. Without it those whom the list names would
 * lose their rights, and the file's group would get them: a mode shows the list's mask in the group's place. A file that
 * is given to an owner takes no list from a folder where others could have planted one. One that had no list does
 * not get the folder's default, whose users could not read it before.
 */
export const keepAclSh = (names: string, { owner }: Pick<WriteStep, "owner">): string =>
  `if command -v getfacl >/dev/null && (cd -P .. && ${owner === undefined ? "" : "ours && "}[ -n "$(getfacl -Ps . ${names} 2>/dev/null)" ]); then
for f in ${names}; do acl=$(getfacl -Pcnp "../$f" 2>/dev/null); [ -z "$acl" ] || printf '%s\\n' "$acl" | setfacl --set-file=- "$f" || exit; done; fi`;
