import { describe, expect, test } from "vitest";
import { decideElection, sortContenders } from "../../../src/scheduler/zookeeper/election-decision.ts";
import fc from "../../support/property.ts";

describe("in an election", () => {
  const prefix = "json.info_";
  const node = (sequence: number): string => `${prefix}${String(sequence).padStart(10, "0")}`;

  test("the lowest sequence number leads, and unrelated nodes are ignored", () => {
    const names = [node(12), "log_replicas", node(9), `info_0000000001`, "json.info_", `${prefix}x`];
    expect(sortContenders(names, prefix)).toEqual([node(9), node(12)]);
    expect(decideElection(names, node(9), prefix)).toEqual({ role: "leader" });
    expect(decideElection(names, node(12), prefix)).toEqual({ role: "follower", predecessor: node(9) });
    expect(decideElection(names, node(13), prefix)).toEqual({ role: "absent" });
    expect(decideElection(names, undefined, prefix)).toEqual({ role: "absent" });
  });

  test("exactly one candidate leads, and each of the others watches a different predecessor", async () => {
    const sequences = fc.uniqueArray(fc.nat(), { minLength: 1, maxLength: 20 });
    await fc.assert(
      fc.property(sequences, (found) => {
        const names = found.map(node);
        const roles = names.map((name) => decideElection(names, name, prefix));
        expect(roles.filter(({ role }) => role === "leader")).toHaveLength(1);
        const watched = roles.flatMap((decision) =>
          decision.role === "follower" ? [decision.predecessor] : [],
        );
        expect(new Set(watched).size).toBe(names.length - 1);
      }),
    );
  });
});

test("a candidate's node name is exactly the prefix and a sequence number, which may have overflowed", () => {
  const names = ["n0000000002", "n-2147483648", "nx0000000001", "n0000000001x", "n000000001", "0n0000000001"];
  expect(sortContenders(names, "n")).toEqual(["n-2147483648", "n0000000002"]);
});
