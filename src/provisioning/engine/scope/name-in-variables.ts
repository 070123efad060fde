import type { Inventory } from "../../inventory/inventory.ts";
import { isPlainAddress } from "../../transport/check-names.ts";

/**
 * A host may have chosen the name of a delegate that is not listed, and vars plugins and
 * `lookup('pipe', 'pass ' ~ inventory_hostname)` come before ssh refuses it. A task that needs no address still runs.
 */
export const nameInVariables = (name: string, { hosts }: Inventory): string =>
  hosts.has(name) || isPlainAddress(name) ? name : "delegate.invalid";
