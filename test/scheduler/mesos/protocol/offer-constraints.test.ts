import { expect, test } from "vitest";
import {
  meetsOfferConstraints,
  offerConstraintsSchema,
} from "../../../../src/scheduler/mesos/protocol/offer-constraints.ts";
import type { Attribute } from "../../../../src/scheduler/mesos/protocol/resource.ts";
import { MasterHarness, offersIn } from "../master/master-harness.ts";

const host = (value: string) => ({
  selector: { pseudoattribute_type: "HOSTNAME" },
  predicate: { text_equals: { value } },
});
const anyOf = (...groups: object[][]) =>
  offerConstraintsSchema.parse({
    role_constraints: { web: { groups: groups.map((attribute_constraints) => ({ attribute_constraints })) } },
  });
const attributes: Attribute[] = [
  { name: "rack", type: "TEXT", text: { value: "a" } },
  { name: "floor", type: "SCALAR", scalar: { value: 1 } },
];

test.each([
  [{ exists: {} }, "rack floor"],
  [{ not_exists: {} }, "missing"],
  [{ text_equals: { value: "a" } }, "rack floor"],
  [{ text_equals: { value: "b" } }, "floor"],
  [{ text_not_equals: { value: "a" } }, "floor missing"],
  [{ text_matches: { regex: "b" } }, "rack floor missing"],
])(
  "of the attributes named rack, floor and missing, the constraint predicate %j matches only: %s",
  (predicate, expected) => {
    const holds = (attribute_name: string) =>
      meetsOfferConstraints(anyOf([{ selector: { attribute_name }, predicate }]), "web", {
        hostname: "h",
        attributes,
      });
    expect(["rack", "floor", "missing"].filter(holds).join(" ")).toBe(expected);
  },
);

test.each([
  ["web", ["a1", "a3"]],
  ["other", ["a1", "a2", "a3"]],
])("offer constraints apply only to their role: %s is offered %j", (role, expected) => {
  const stage = new MasterHarness();
  for (const name of ["a1", "a2", "a3"]) stage.agent(name);
  const offer_constraints = anyOf([host("a1")], [host("a2"), host("a3")], [host("a3")]);
  stage.happen({
    is: "subscribe",
    stream: "f",
    call: {
      type: "SUBSCRIBE",
      subscribe: { framework_info: { user: "", name: "f", role }, offer_constraints },
    },
  });
  stage.tick();
  expect(
    offersIn(stage.tape, "f")
      .map(({ hostname }) => hostname)
      .sort(),
  ).toEqual(expected);
});
