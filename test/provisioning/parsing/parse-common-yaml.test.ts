import { deepStrictEqual, fail } from "node:assert";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseCommonYaml } from "../../../src/provisioning/parsing/parse-common-yaml.ts";
import { parseFullYaml } from "../../../src/provisioning/parsing/parse-full-yaml.ts";
import { SourceText } from "../../../src/provisioning/parsing/source-text.ts";
import fc from "../../support/property.ts";
import { seeded } from "../../support/seeded.ts";
import { isSoak } from "../../support/soak.ts";
import { mutated, pick, randomYaml } from "./random-yaml.ts";

const root = join(import.meta.dirname, "../../..");
const read = (file: string): string => readFileSync(join(root, file), "utf8");
/** Prometheus parses its rules; a run only copies them. */
const exclude = ["roles/monitoring/files/alerts.yml"];
const bundled = globSync(["site.yml", "roles/**/*.yml"], { cwd: root, exclude }).sort();

/** Returns whether the fast path accepts the text. If so, the full parser must give the same nodes without a warning. */
function compare(text: string, keysAreText = false): boolean {
  const source = new SourceText(text, "file.yml");
  const node = parseCommonYaml(source, keysAreText);
  if (node === undefined) return false;
  deepStrictEqual(
    node,
    parseFullYaml(source, (warning) => fail(warning), keysAreText),
  );
  return true;
}

test.each([
  "",
  "---\n# nothing\n",
  "---\na:\n- b\n-\n- - c: 1.0 # comment\n    d:\n...\n",
  "a: 1\r\nb: |\r\n  text\r\n",
  "a: one\n  two\nb: 'it''s\n  long'\nc: \"\\u00e9\\n\"",
  "a: >-\n  one\n  two\n\n  three\n    four\n",
  "a: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  00\nb: !unsafe '{{ x }}'\n",
  "a: [\n  {b: yes, c: 2026-01-15}, # comment\n]\n",
  '{"a":[1,null,{}]}',
  '{\n\t"a": 1\n}\n',
])("the fast YAML parser parses %j exactly as the full parser does", (text) => {
  expect(compare(text)).toBe(true);
});

test.each([
  "a: 1\na: 2\n",
  "{yes: 1, true: 2}",
  "a: &x 1\nb: *x\n",
  "<<: {a: 1}\n",
  "a: !!str 1\n",
  "a: 1\n---\nb: 2\n",
  "a: b: c\n",
  "a: {{ b }}\n",
  "a:\n\tb: 1\n",
  "a:\n    b: 1\n  c: 2\n",
])("the fast YAML parser leaves %j to the full parser", (text) => {
  expect(compare(text)).toBe(false);
});

test("the fast YAML parser never accepts excessive nesting or key length", () => {
  expect(compare(`${"[".repeat(20_000)}${"]".repeat(20_000)}`)).toBe(false);
  expect(compare(`${"- ".repeat(101)}a`)).toBe(false);
  expect(compare(`${"k".repeat(1025)}: 1`)).toBe(false);
});

test("the fast YAML parser handles site.yml and every YAML file of the bundled roles without the full parser", () => {
  expect(bundled).toContain("site.yml");
  expect(bundled.filter((file) => !compare(read(file)))).toEqual([]);
});

test("the fast and the full YAML parser agree on the examples, docs and other YAML files in the repository", () => {
  const files = globSync(`{examples,docs,src${isSoak ? ",test" : ""}}/**/*.{yml,yaml}`, { cwd: root });
  expect(files.filter((file) => compare(read(file))).length).toBeGreaterThan(files.length / 2);
});

function bundledExcerpt(random: () => number): string {
  return pick(random, read(pick(random, bundled)).split(/^(?=[-\w])/m));
}

test.each([
  ["generated documents", randomYaml, 1500],
  ["excerpts of the bundled site", bundledExcerpt, 200],
])("the fast and the full YAML parser agree on mutated %s", async (_, generate, runs) => {
  const numRuns = isSoak ? runs * 10 : runs;
  const documents = fc.noBias(fc.noShrink(fc.integer())).map((seed) => {
    const random = seeded(seed);
    return mutated(random, generate(random));
  });
  let accepted = 0;
  const agrees = fc.property(documents, fc.boolean(), (text, keysAreText) => {
    if (compare(text, keysAreText)) accepted++;
  });
  await fc.assert(agrees, { numRuns });
  expect(accepted).toBeGreaterThan(numRuns / 10);
});
