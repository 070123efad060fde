import { expect, test } from "vitest";
import {
  containsGroup,
  groupDepths,
  type LinkedGroup,
} from "../../../src/provisioning/inventory/group-graph.ts";
import fc from "../../support/property.ts";

const group = (name: string): LinkedGroup => ({ name, parents: new Set(), children: new Set() });

function link(parent: LinkedGroup, child: LinkedGroup): void {
  parent.children.add(child);
  child.parents.add(parent);
}

const contains = (outer: LinkedGroup, inner: LinkedGroup): boolean =>
  outer === inner || [...outer.children].some((child) => contains(child, inner));
const depth = ({ parents }: LinkedGroup): number => 1 + Math.max(-1, ...[...parents].map(depth));

test("containsGroup and groupDepths agree with simple recursive implementations on random group graphs", async () => {
  const links = fc.array(fc.tuple(fc.nat(7), fc.nat(7)), { minLength: 10 });
  await fc.assert(
    fc.property(links, (pairs) => {
      const root = group("all");
      const groups = [..."abcdefgh"].map(group);
      for (const pair of pairs) {
        const [parent, child] = pair.map((index) => groups[index]) as [LinkedGroup, LinkedGroup];
        expect(containsGroup(child, parent)).toBe(contains(child, parent));
        if (!contains(child, parent)) link(parent, child);
      }
      for (const each of groups) if (each.parents.size === 0) link(root, each);
      const depths = groupDepths(root);
      expect(groups.map((each) => depths.get(each))).toEqual(groups.map(depth));
    }),
  );
});
