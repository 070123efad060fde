/** Edge cases of host names, and what an inventory script may print. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { parseJsonData } from "../../../src/base/data/json.ts";
import { expandRange } from "../../../src/provisioning/inventory/expand-range.ts";
import { parseHostAddress } from "../../../src/provisioning/inventory/host-address.ts";
import { expandHostEntry } from "../../../src/provisioning/inventory/host-names.ts";
import {
  suggestColonPairFix,
  suggestSectionHeaderFix,
} from "../../../src/provisioning/inventory/ini-fixes.ts";
import { loadInventory } from "../../../src/provisioning/inventory/load-inventory.ts";
import { decodeSourceFile } from "../../../src/provisioning/parsing/decode-source-file.ts";
import { jsonToSourceNode } from "../../../src/provisioning/parsing/from-json.ts";
import { sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import { resolvePlainScalar } from "../../../src/provisioning/parsing/yaml-scalar.ts";
import { errorFieldsOf } from "../project-files.ts";

const span = { file: "f", line: 1, column: 1 };

test.each([
  ["[:2]", "0 1 2"],
  ["[0:10:5]", "0 5 10"],
  ["[08:11:2]", "08 10"],
  ["[3:3:1]", "3"],
  ["[y:B:2]", "y A"],
  ["[a:a][1:2].x", "a1.x a2.x"],
])('the host range %s expands to the names "%s"', (range, names) =>
  expect(expandRange(range)).toEqual({ names: names.split(" ") }),
);

test.each([
  ["[1:2:0]", "not a positive integer"],
  ["[1:2:3:4]", "form start:end"],
  ["[1:]", "has no end"],
  ["[A:z]", "comes after"],
  ["[a:1]", "two numbers or two letters"],
  ["[aa:b]", "two numbers or two letters"],
  ["[01:100]", "padded to 2"],
  ["[1:99999999]", "more than"],
  ["[1:9999][1:9999]", "more than"],
])("the invalid host range %s is rejected", (range, words) => {
  expect(expandRange(range)).toEqual({ problem: expect.stringContaining(words) });
});

test("an IPv6 address must have eight groups, or at most seven if it contains ::", () => {
  const good = ["::", "::1", "1::", "1:2:3:4:5:6:7:8", "1:2:3:4:5:6::8", "1:2:3:4:5:6:1.2.3.4", "::[a:f]"];
  const bad = [
    "1:2:3:4:5:6:7",
    "1:2:3:4::5:6:7:8",
    "1::2::3",
    ":1::2",
    "1::2:",
    "::12345",
    "::1.2.3.256",
    "a_",
    "a..b",
  ];
  expect([...good, ...bad].filter((text) => parseHostAddress(text)?.host === text)).toEqual(good);
  expect(parseHostAddress("[::1]:22")).toEqual({ host: "::1", port: 22 });
});

test.each([
  ["_a_b.1-c:22", "_a_b.1-c"],
  ["web[A:C]:22", "web[A:C]"],
  ["[::250.200.099.0]:22", "::250.200.099.0"],
  ["[FE80::AbCd]:22", "FE80::AbCd"],
  ["[web]:22", "web"],
])("the address %s is split into the host %s and the port 22", (text, host) =>
  expect(parseHostAddress(text)).toEqual({ host, port: 22 }),
);

test("letter ranges cover a to z and then A to Z", () => {
  const letters = [97, 65].flatMap((first) =>
    Array.from({ length: 26 }, (_, at) => String.fromCharCode(first + at)),
  );
  expect(expandRange("[a:Z]")).toEqual({ names: letters });
});

test("a port must be from 1 to 65535, also after a range", () => {
  expect(["h:1", "h[1:2]:65535"].map((text) => expandHostEntry(text, span).port)).toEqual([1, 65_535]);
  expect(expandHostEntry("root@10.0.0.1:2222", span)).toEqual({ names: ["root@10.0.0.1"], port: 2222 });
  for (const text of ["h:0", "h[1:2]:65536"])
    expect(() => expandHostEntry(text, span)).toThrow("out of range");
});

test("malformed INI section headers and key=value pairs get a suggested fix", () => {
  expect(
    ["[a child]", "[a var", "[a: host]", "[a", "[a b c]"]
      .map(suggestSectionHeaderFix)
      .join(" ")
      .replaceAll("write ", ""),
  ).toBe("[a:children] [a:vars] [a:hosts] [a] [name]");
  expect(suggestSectionHeaderFix("[ a.b-c children ]")).toBe("write [a.b-c:children]");
  expect(["a : b c", "a"].map(suggestColonPairFix)).toEqual(["write a=b c", undefined]);
});

describe("an inventory script", () => {
  const cwd = mkdtempSync(join(tmpdir(), "provision-script-"));
  afterAll(() => rmSync(cwd, { recursive: true }));
  function loaded(list: string, host = "") {
    const file = join(mkdtempSync(join(cwd, "s")), "inventory");
    writeFileSync(file, `#!/bin/sh\nif [ "$1" = --list ]; then echo '${list}'; else ${host || ":"}; fi\n`, {
      mode: 0o755,
    });
    return loadInventory([file], { cwd });
  }

  test("may give a group as a host list or a host as a variable mapping, and is called per host if it omits _meta", async () => {
    const list = '{"g": ["a"], "solo": {"v": 1}, "top": {"children": ["g", "new"]}}';
    const { groups, hosts } = await loaded(list, `[ "$2" = solo ] || echo '{"own": "'$2'"}'`);
    const value = (
      variable: { kind: string; node?: Parameters<typeof sourceNodeToPlainData>[0] } | undefined,
    ) => variable?.node && sourceNodeToPlainData(variable.node);
    expect([groups.get("g")?.hosts, groups.get("solo")?.hosts, groups.get("top")?.children]).toEqual([
      ["a"],
      ["solo"],
      ["g", "new"],
    ]);
    expect([value(groups.get("solo")?.vars.get("v")), value(hosts.get("a")?.vars.get("own"))]).toEqual([
      1,
      "a",
    ]);
  });

  test.each([
    ["1.5", "", "did not print a JSON object"],
    ["", "", "did not print a JSON object"],
    ['{"g": [1]}', "", 'hosts of group "g" must be a list'],
    ['{"g": {"children": "a"}}', "", 'children of group "g" must be a list'],
    ['{"g": {"vars": []}}', "", 'vars of group "g" must be a JSON object'],
    ['{"g": ["a"], "_meta": {"hostvars": {"a": 1}}}', "", 'variables of host "a" must be a JSON object'],
    ['{"g": ["a"]}', "echo why >&2; exit 3", '"--host a" exited with code 3: why'],
  ])("that prints %j is rejected", (list, host, words) => expect(loaded(list, host)).rejects.toThrow(words));

  test("can express floats, large integers and tagged strings as in Ansible", () => {
    const text =
      '[1.0, 1e2, 9007199254740993, {"__ansible_unsafe": "a"}, {"__ansible_vault": "a", "b": 1}, {"__ansible_vault": 1}]';
    expect(jsonToSourceNode(parseJsonData(text), span)).toMatchObject({
      items: [
        { value: 1, float: true },
        { float: true },
        { value: 9_007_199_254_740_993n },
        { tag: "!unsafe" },
        { kind: "map" },
        { kind: "map" },
      ],
    });
  });
});

test.each<[string, unknown]>([
  ["9", 9],
  ["+1_0", 10],
  ["-0", 0],
  ["-0x1F", -31],
  ["0b11", 3],
  ["09", "09"],
  ["-1:01:01", -3_661],
  ["1:60", "1:60"],
  ["-1:30.5", -90.5],
  [".5", 0.5],
  ["1e3", "1e3"],
  ["-.INF", Number.NEGATIVE_INFINITY],
  ["-9007199254740993", -9_007_199_254_740_993n],
  ["False", false],
  ["oN", "oN"],
])("the plain YAML scalar %s is parsed as %s", (text, value) =>
  expect(resolvePlainScalar(text).value).toBe(value),
);

test.each([
  ["a\nbc\xff", "not valid UTF-8", 2, 3],
  ["\0", "NUL", 1, 1],
])(
  "a file with invalid UTF-8 or a NUL byte is rejected with the line and column: %j",
  (text, words, line, column) => {
    const refusal = {
      state: expect.stringContaining(words),
      span: expect.objectContaining({ line, column }),
    };
    expect(() => decodeSourceFile(Buffer.from(text, "latin1"), "f")).toThrow(
      expect.objectContaining(refusal),
    );
  },
);

test.each([
  ["[9:29:10]", "9 19 29"],
  ["[10:100:90]", "10 100"],
  ["a][1:2]", "a]1 a]2"],
])("the range %s, with numbers of different widths, expands to %s", (range, names) =>
  expect(expandRange(range)).toEqual({ names: names.split(" ") }),
);

test.each([
  ["[7]", 'the range "[7]" must have the form start:end or start:end:step'],
  ["[1:5:x2]", 'the range step "x2" is not a positive integer'],
  ["[1:5:2x]", 'the range step "2x" is not a positive integer'],
  ...["x1:5", "1x:5", "1:x5", "1:5x", "a:bc"].map((text) => [
    `[${text}]`,
    `the bounds "${text.replace(":", '" and "')}" of the range "[${text}]" must be two numbers or two letters`,
  ]),
])("the range %s is rejected: %s", (range, problem) => expect(expandRange(range)).toEqual({ problem }));

test("an address may contain several ranges with steps, and a port must be all digits", () => {
  const good = ["1:2:3:4:5:6:[1:9:2]:[A:F]", "::[1:3].249.255.199", "É[a:c:2]-x.y[:3]"];
  expect(good.map((text) => parseHostAddress(text)?.host)).toEqual(good);
  expect(["[::1]:22x", "[::1]:", "x[::1]:22", "-a", "a-"].filter(parseHostAddress)).toEqual([]);
});

test.each<[string, object]>([
  ["web[01-10]", { why: expect.stringContaining("includes both bounds"), fix: 'write "web[01:10]"' }],
  ["web[1..3].x", { fix: 'write "web[1:3].x"' }],
  ["web[1,3]", { fix: 'write "web[1:3]"' }],
  ["web:a:b", { fix: 'write "web", or add a port number after the colon' }],
  ["web[12]", { fix: undefined }],
  ["h:0", { why: "a port must be between 1 and 65535", fix: "the default SSH port is 22" }],
])("the host name %s is rejected with advice", (text, said) =>
  expect(errorFieldsOf(() => expandHostEntry(text, span))).toMatchObject(said),
);

test("a section header or key: value pair that is surrounded by other text gets no specific fix suggestion", () => {
  expect(["[x] [a vars]", "[a vars] x", "[myvars"].map(suggestSectionHeaderFix)).toEqual([
    "write [name]",
    "write [name]",
    "write [myvars]",
  ]);
  expect(["a b: c", "a:1"].map(suggestColonPairFix)).toEqual([undefined, "write a=1"]);
});
