import { expect, test } from "vitest";
import {
  compressIfWorthwhile,
  decodeNode,
  encodeUnsplitValue,
} from "../../../src/scheduler/zookeeper/stored-node.ts";
import { changesBetween } from "../../../src/scheduler/zookeeper/tree.ts";
import fc from "../../support/property.ts";

test("any value survives a round trip through a node", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), fc.constantFrom(1, 2_000), (bytes, times) => {
      const value = Buffer.concat(Array.from({ length: times }, () => Buffer.from(bytes)));
      const node = decodeNode(Buffer.from(encodeUnsplitValue(compressIfWorthwhile(value))));
      expect(node.form === "whole" && node.value.equals(value)).toBe(true);
    }),
  );
});

test("writing a tree sets only the changed nodes, plus one designated node whose new version signals the write to other clients", () => {
  const tree = (texts: Record<string, string>) =>
    new Map(Object.entries(texts).map(([path, text]) => [path, Buffer.from(text)]));
  const now = tree({ "/down": "2", "/fence": "1", "/same": "1", "/up": "1" });
  const wanted = tree({ "/down": "1", "/fence": "1", "/same": "1", "/up": "2" });
  expect(changesBetween(now, wanted, "/fence")).toEqual(
    ["/down", "/fence", "/up"].map((path) => ({ op: "set", path, data: wanted.get(path) })),
  );
});

test("nodes are created top-down and removed bottom-up, in whatever order they were read", () => {
  const tree = (...paths: string[]) => new Map(paths.map((path) => [path, Buffer.of()]));
  const changes = changesBetween(tree("/x/y", "/", "/x", "/x/y/z"), tree("/a/b", "/a", "/a/b/c"), "/");
  expect(changes.map(({ op, path }) => `${op} ${path}`).join()).toBe(
    "create /a,create /a/b,create /a/b/c,delete /x/y/z,delete /x/y,delete /x",
  );
});
