import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { ProvisionError } from "../base/errors.ts";
import type { Playbook } from "../provisioning/playbook/model.ts";
import { toPlain } from "../provisioning/source/to-plain.ts";
import type { AnsibleConfig } from "./ansible-config.ts";
import type { CliIo } from "./io.ts";

/**
 * What `-i` is when it is not given: $PROVISION_INVENTORY, else that of ansible.cfg, else inventory.ini, else inventory/,
 * else /etc/ansible/hosts.
 */
export function usualInventory(io: CliIo, config: Pick<AnsibleConfig, "inventory">): readonly string[] {
  const named = io.env["PROVISION_INVENTORY"];
  if (named !== undefined && named !== "") return [named];
  return config.inventory.length > 0 ? config.inventory : [inventoryHere(io)];
}

function inventoryHere(io: CliIo): string {
  const found = ["inventory.ini", "inventory", "/etc/ansible/hosts"].find((name) =>
    existsSync(resolve(io.cwd, name)),
  );
  if (found !== undefined) return found;
  throw new ProvisionError({
    code: "bad-usage",
    action: "find the inventory",
    state: "none is given, and here is no inventory.ini and no folder inventory/",
    why: "the hosts come from an inventory",
    fix: "-i FILE, or -i HOST, with a comma at its end; or set PROVISION_INVENTORY",
  });
}

/** Such playbooks need no inventory: they may make their hosts. */
export function beginsOnController(playbooks: readonly Playbook[]): boolean {
  const hosts = playbooks[0]?.plays[0]?.hosts;
  return (
    hosts !== undefined && /(?:^|[,:] ?)(?:localhost|127\.0\.0\.1|::1)(?:$|[,:])/.test(String(toPlain(hosts)))
  );
}
