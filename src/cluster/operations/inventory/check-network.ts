/** Checks the opt-in to the routed network. A project may have its own `cluster_network`, as Ceph's playbooks do. Pure. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { closestMatch } from "../../../base/text/closest-match.ts";
import { normalizeBoolean, type SettingsToCheck } from "./check-settings.ts";
import { orListAsOwn } from "./own-names.ts";
import { isUnresolvedValue } from "./settings.ts";

const modes: readonly string[] = ["routed", "proxied"];

export function checkNetworkMode(
  { masters, slaves, defaults, variable }: SettingsToCheck,
  isOwn: (name: string) => boolean,
): ProvisionError[] {
  if (!defaults.has("cluster_network")) return [];
  const hosts = [...masters, ...slaves].map((host) => {
    const found = variable(host, "cluster_network");
    return {
      host,
      mode: typeof found?.value === "object" ? "" : String(found?.value ?? ""),
      span: found?.span,
    };
  });
  // An address or a network is no attempt to choose a mode.
  const wrong = hosts.find(({ mode }) => /^[a-z][\w -]*$/i.test(mode) && !modes.includes(mode));
  if (wrong !== undefined && !isOwn("cluster_network"))
    return [
      new ProvisionError({
        code: "bad-setting",
        action: `use cluster_network for "${wrong.host}"`,
        state: `the value is "${wrong.mode}"`,
        span: wrong.span,
        fix: orListAsOwn(
          `write ${closestMatch(wrong.mode, modes) ?? "routed or proxied"}`,
          "cluster_network",
        ),
      }),
    ];
  for (const { host, mode } of hosts) {
    const isolation = variable(host, "cluster_isolate_projects");
    if (mode === "routed" || isUnresolvedValue(mode) || normalizeBoolean(isolation?.value ?? "") !== "true")
      continue;
    return [
      new ProvisionError({
        code: "bad-setting",
        action: `use cluster_isolate_projects for "${host}"`,
        state: "cluster_network is not routed",
        span: isolation?.span,
        why: "only the routed network tells one project's traffic from another's",
        fix: "set cluster_network: routed, or remove cluster_isolate_projects",
      }),
    ];
  }
  return [];
}
