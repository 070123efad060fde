/** Rejects a request for a network other than the routed one. Pure. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import type { SettingsToCheck } from "./check-settings.ts";
import { orListAsOwn } from "./own-names.ts";

export function checkNetworkMode(
  { masters, slaves, defaults, variable }: SettingsToCheck,
  isOwn: (name: string) => boolean,
): ProvisionError[] {
  if (!defaults.has("cluster_network") || isOwn("cluster_network")) return [];
  for (const host of [...masters, ...slaves]) {
    const found = variable(host, "cluster_network");
    const mode = typeof found?.value === "object" ? "" : String(found?.value ?? "");
    // An address or a network is the project's own variable, as in Ceph's playbooks.
    if (mode === "routed" || !/^[a-z][\w -]*$/i.test(mode)) continue;
    return [
      new ProvisionError({
        code: "bad-setting",
        action: `use cluster_network for "${host}"`,
        state: `the value is "${mode}"`,
        span: found?.span,
        why: "the routed network is the only one, and a run switches a proxied cluster over to it",
        fix: orListAsOwn("remove cluster_network", "cluster_network"),
      }),
    ];
  }
  return [];
}
