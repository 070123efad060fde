import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { readExtraVars } from "../../../src/cli/options/extra-vars.ts";

const home = mkdtempSync(join(tmpdir(), "provision-home-"));
afterEach(() => vi.unstubAllEnvs());
afterAll(() => rmSync(home, { recursive: true }));

test("-e @~/FILE is read from the home directory, and a later -e overrides it", () => {
  vi.stubEnv("HOME", home);
  writeFileSync(join(home, "vars.yml"), "a: 1\nb: 1\n");
  const vars = readExtraVars(["@~/vars.yml", "b=2"], "/");
  const values = [...vars].map(([name, variable]) => [name, variable.kind === "template" && variable.node]);
  expect(values).toMatchObject([
    ["a", { value: 1 }],
    ["b", { value: "2" }],
  ]);
});

test.each([
  ["a={{ b", "has unclosed braces"],
  ["@none.yml", '"/nowhere/none.yml"'],
])("-e %j is rejected with: %s", (text, said) => {
  expect(() => readExtraVars([text], "/nowhere")).toThrow(said);
});

test("whitespace around a mapping is ignored, and an @ inside a value does not name a file", () => {
  expect([...readExtraVars([' {"a": 1} ', "mail=ann@example.com"], "/").keys()]).toEqual(["a", "mail"]);
});

test.each([
  ["vars.yaml", "-e @vars.yaml"],
  ["port: 80 or so", "-e 'port=80 or so'"],
  ["x", "-e 'x=…'"],
  ["my-port: 80", `-e '{"name": "value"}'`],
])("the error for -e %j suggests %s", (text, fix) => {
  expect(() => readExtraVars([text], "/")).toThrow(expect.objectContaining({ fix }));
});

test("stray words beside name=value pairs are an error that quotes no values", () => {
  const read = () => readExtraVars(["key=s3cret s3cret b=2"], "/");
  expect(read).toThrow("words that are not name=value");
  expect(read).not.toThrow("s3cret");
});
