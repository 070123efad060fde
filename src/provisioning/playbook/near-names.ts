/** A name that nobody here has a module of: a slip of the hand, or a module that is not installed. */
import { nearest } from "../../base/nearest.ts";
import { lastName } from "../source/full-names.ts";

/** Modules of Ansible and its collections whose names are nearly those of ours, or of keywords. */
const realNames: ReadonlySet<string> = new Set(
  `apk archive at copr cs_user dnf5 junos_user mail mso_user mssql_db os_user pipx pn_user postgresql_idx postgresql_set
  rax rhn_register rpm_key seport statsd udm_user vr_user win_environment win_file`.split(/\s+/),
);

/** Of the collections that we have modules of, one may be misspelt. */
export const isOfOthers = (name: string): boolean =>
  realNames.has(lastName(name)) ||
  /^(?!ansible\.(?:builtin|legacy|posix)\.|community\.general\.)\w+\.\w+(\.[\w-]+)+$/.test(name);

/** Long names come in families (`yum_repository`, `apt_repository`), so three letters apart is no slip. */
export function isNearOurs(name: string, ours: readonly string[]): boolean {
  const short = lastName(name);
  return !isOfOthers(name) && nearest(short, ours) !== undefined && nearest(short, ours, 2) !== undefined;
}
