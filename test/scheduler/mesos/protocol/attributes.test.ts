import { expect, test } from "vitest";
import {
  attributesModel,
  noDockerAttribute,
  parseAttributes,
  problemOfAttributes,
} from "../../../../src/scheduler/mesos/protocol/attributes.ts";

test.each([":r1", "rack"])("%s is rejected as an attribute", (text) => {
  expect(() => parseAttributes(`zone:a;${text}`)).toThrow("not a valid attribute");
});

test("text, set, scalar and range attributes are parsed into their wire format", () => {
  expect(parseAttributes("rack:r1; zone:{a,b}\nlevel:3.5;ids:[1-5]")).toEqual([
    { name: "rack", type: "TEXT", text: { value: "r1" } },
    { name: "zone", type: "SET", set: { item: ["a", "b"] } },
    { name: "level", type: "SCALAR", scalar: { value: 3.5 } },
    { name: "ids", type: "RANGES", ranges: { range: [{ begin: 1, end: 5 }] } },
  ]);
});

test.each(["[1-18446744073709551615]", "9".repeat(400)])(
  "a numeric attribute that is too large for the master is treated as text (%#)",
  (value) => {
    expect(parseAttributes(`a:${value}`)).toEqual([{ name: "a", type: "TEXT", text: { value } }]);
  },
);

test("attributes that exceed the master's limit are rejected when they are parsed", () => {
  expect(() => parseAttributes(`a:${"x".repeat(16 * 1024)}`)).toThrow("more than 16384");
});

test("an agent's attributes may have at most 16 Ki characters", () => {
  const problem = (length: number) => problemOfAttributes([{ name: "x".repeat(length), type: "SET" }]);
  const room = 16 * 1024 - '[{"name":"","type":"SET"}]'.length;
  expect([problem(room), problem(room + 1)]).toEqual([
    undefined,
    expect.stringContaining("16385 characters"),
  ]);
});

test("user attributes are shown even with names similar to internal ones, and ranges are sorted", () => {
  expect(attributesModel(parseAttributes("provision.dockers:é;provision:0;ids:[7-8,1-2]"))).toEqual({
    "provision.dockers": "é",
    provision: 0,
    ids: "[1-2,7-8]",
  });
});

test("spaces around names and values are ignored", () => {
  expect(parseAttributes(" rack : r 1 ; ;")).toEqual([
    { name: "rack", type: "TEXT", text: { value: "r 1" } },
  ]);
});

test("the provision.docker attribute of an agent without Docker is not shown, but counts toward the attribute size limit", () => {
  const said = { name: "provision.docker", type: "TEXT", text: { value: "none" } };
  expect([noDockerAttribute, attributesModel([noDockerAttribute, ...parseAttributes("a:2.5")])]).toEqual([
    said,
    { a: 2.5 },
  ]);
  const room = 16_384 - JSON.stringify([...parseAttributes("a:"), said]).length;
  expect(parseAttributes(`a:${"x".repeat(room)}`)).toHaveLength(1);
  expect(() => parseAttributes(`a:${"x".repeat(room + 1)}`)).toThrow("16385 characters");
});
