import { expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { groupNamesOf, groupsOfHost } from "../../../src/provisioning/inventory/group-order.ts";
import type { Inventory } from "../../../src/provisioning/inventory/inventory.ts";
import { InventoryBuilder } from "../../../src/provisioning/inventory/inventory-builder.ts";
import { inventoryLimits } from "../../../src/provisioning/inventory/limits.ts";
import { parseIni } from "../../../src/provisioning/inventory/parse-ini.ts";
import { scalarToJson, sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import { iniLines } from "../../support/ini-texts.ts";
import fc from "../../support/property.ts";
import { evaluatePython } from "../../support/python.ts";
import { because, whyNoAnsible } from "../../support/skip-reasons.ts";

/** Parses each text with Ansible. Yields null if Ansible fails or cannot parse all of it. */
const oracle = `
import os, tempfile
from ansible.parsing.dataloader import DataLoader
from ansible.inventory.manager import InventoryManager
import ansible.inventory.manager as m, ansible.inventory.data as d
said = []
for display in (m.display, d.display): display.warning = lambda text, *rest, **more: said.append(text)
def read(text):
    said.clear()
    with tempfile.TemporaryDirectory() as folder:
        file = os.path.join(folder, "hosts.ini")
        with open(file, "w", newline="") as out: out.write(text)
        try:
            manager = InventoryManager(loader=DataLoader(), sources=[file])
            if any("parse" in each for each in said): return None
            return {host.name: [sorted(group.name for group in host.get_groups() if group.name != "all"), host.vars, {
                group.name: [group.vars, group.depth, group.priority] for group in host.get_groups()}]
                for host in manager.get_hosts("all")}
        except Exception as error: return None
result = []
for text in data:
    found = read(text)
    if found is not None:
        for host in found.values():
            # Of a host and a group of one name the group gets these.
            for vars in (host[1], *(group[0] for group in host[2].values())):
                for kept in ("inventory_file", "inventory_dir"): vars.pop(kept, None)
    result.append(found)
result = json.loads(json.dumps(result, default=str))
`;

function ours(inventory: Inventory): unknown {
  const plain = (
    vars: Inventory["hosts"] extends ReadonlyMap<string, infer H> ? (H & { vars: unknown })["vars"] : never,
  ) =>
    Object.fromEntries(
      [...vars].map(([name, variable]) => [
        name,
        variable.kind === "data" ? null : sourceNodeToPlainData(variable.node, scalarToJson),
      ]),
    );
  return Object.fromEntries(
    [...inventory.hosts.values()].map((host) => [
      host.name,
      [
        groupNamesOf(inventory, host),
        plain(host.vars),
        Object.fromEntries(
          groupsOfHost(inventory, host).map((group) => [
            group.name,
            [plain(group.vars), group.depth, group.priority],
          ]),
        ),
      ],
    ]),
  );
}

/** Errors for input that Ansible silently ignores and Provision rejects. */
const stricter = [
  "both a host name and a group name",
  "must be an integer",
  "would contain itself",
  "an empty name",
  "expected key=value",
  "not a valid host:port",
  "inside a value cuts it off",
];

test.skipIf(because(whyNoAnsible))(
  "randomly generated INI inventories are parsed as in Ansible, or rejected where Ansible fails",
  async () => {
    const texts = await fc.sample(iniLines, { numRuns: 1000, seed: 77 });
    const theirs = evaluatePython(oracle, texts) as unknown[];
    const different = texts.flatMap((text, index) => {
      const expected = theirs[index] ?? null;
      try {
        const builder = new InventoryBuilder();
        parseIni(text, "hosts.ini", builder);
        const inventory = builder.build([]);
        // Ansible gives such a host's variables, including its address, to the group of the same name.
        if ([...inventory.hosts].some(([name, { vars }]) => vars.size > 0 && inventory.groups.has(name)))
          return [];
        const found = ours(inventory);
        return JSON.stringify(sorted(found)) === JSON.stringify(sorted(expected))
          ? []
          : [{ text, found, expected }];
      } catch (error) {
        if (!(error instanceof ProvisionError)) throw error;
        const isStricter = stricter.some((part) => error.message.includes(part));
        return expected === null || isStricter ? [] : [{ text, found: error.message, expected }];
      }
    });
    expect(different).toEqual([]);
  },
);

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, member]) => [key, sorted(member)]),
  );
}

/** Quadratic work would not finish within the timeout. */
test("an inventory may list the maximum number of hosts, one per line, but no more", {
  timeout: 300_000,
}, () => {
  const read = (count: number): Inventory => {
    const lines = Array.from({ length: count }, (_, index) => `host${index} rack=${index % 40} zone="a b"`);
    const builder = new InventoryBuilder();
    parseIni(`[all_of_them]\n${lines.join("\n")}`, "hosts.ini", builder);
    return builder.build([]);
  };
  expect(read(inventoryLimits.hosts).hosts.size).toBe(inventoryLimits.hosts);
  expect(() => read(inventoryLimits.hosts + 1)).toThrow("the inventory has more than");
});
