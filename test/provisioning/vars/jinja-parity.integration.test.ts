import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { renderTemplateFile } from "../../../src/provisioning/vars/render.ts";
import fc from "../../support/property.ts";
import { because, whyNoAnsible } from "../../support/skip-reasons.ts";
import { givenSeed, isSoak } from "../../support/soak.ts";
import { contextOf } from "./contexts.ts";
import { randomExpression, randomTemplate, variables } from "./random-jinja.ts";

// Python evaluates thousands of templates at once, which takes minutes on a busy machine.
vi.setConfig({ testTimeout: 300_000 });

interface Answer {
  readonly text?: string;
  readonly error?: string;
  readonly code?: string;
}

function oracle(templates: readonly string[]): readonly Answer[] {
  const script = join(import.meta.dirname, "jinja-oracle.py");
  const run = spawnSync("/usr/bin/python3", [script], {
    input: JSON.stringify({ templates, variables }),
    encoding: "utf8",
    maxBuffer: 256 * 1024 * 1024,
  });
  if (run.status !== 0) throw new Error(run.stderr);
  return JSON.parse(run.stdout) as readonly Answer[];
}

function ours(text: string): Answer {
  try {
    const context = contextOf({ data: variables });
    return { text: renderTemplateFile({ text, file: "t.j2", language: "j2" }, context) };
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    return { error: error.message, code: error.code };
  }
}

function isIntentionalDifference(template: string, python: Answer, own: Answer): boolean {
  // Our string filters accept non-strings, and unique and "in" accept unhashable values; Python fails.
  const lenient = [
    /for \+=: '\w+' and 'str'/,
    /has no attribute 'splitlines'/,
    /has no len\(\)/,
    /can only concatenate tuple/,
    /unhashable type/,
    // We treat the result of an inline "if" without "else" as an empty string, also in filters, and slice constants
    // late.
    /the inline if-expression/,
    /has no element slice/,
    // JSON keys are converted to strings before sorting.
    /'<' not supported between instances of 'int' and 'str'/,
    /not JSON serializable/,
  ];
  if (lenient.some((pattern) => pattern.test(python.error ?? ""))) return true;
  // truncate measures a list by its items and cuts it as a string.
  if (/truncate/.test(template)) return true;
  // A list with an undefined item does not print "Undefined", and an escaped string is an ordinary string.
  if (/Undefined|Markup\(/i.test(python.text ?? "")) return true;
  // A string can therefore be escaped twice. The result of an inline "if" without "else" is not a sequence.
  if (/\| escape \| escape|^\{\{ \(\w+ if (?:(?! else ).)*\) is sequence/.test(template)) return true;
  // Slicing an unsliceable value fails at once, even where Jinja returns undefined.
  if (/cannot be sliced/.test(own.error ?? "")) return true;
  // "is none", "is string" and similar tests of an undefined value are errors, as is an attribute that no item has.
  const isUndefined = own.code === "undefined-variable" && python.error === undefined;
  return isUndefined && / is | in |\{'a'|attribute=|attr\(|groupby|select| % |\| items/.test(template);
}

/** As in Ansible, a rendered file ends with as many newlines as its template. */
function asFile(text: string, template: string): string {
  const ends = (one: string): number => /\n*$/.exec(one)?.[0].length ?? 0;
  return text + "\n".repeat(Math.max(0, ends(template) - ends(text)));
}

function differences(templates: readonly string[]): string[] {
  const wanted = oracle(templates);
  return templates.flatMap((template, index) => {
    const [python, own] = [wanted[index] ?? {}, ours(template)];
    if (isIntentionalDifference(template, python, own)) return [];
    const same =
      python.error === undefined ? own.text === asFile(python.text ?? "", template) : own.error !== undefined;
    return same ? [] : [`${template}\n  jinja: ${JSON.stringify(python)}\n  ours:  ${JSON.stringify(own)}`];
  });
}

/** Printing an iterator or a method shows an address in Python; ours shows the list, or an error. */
const hasNoAddress = (template: string): boolean => !/\| (?:reverse|items)(?! \| list)/.test(template);

const seed = givenSeed ?? 20261121;
const runs = isSoak ? 40_000 : 4_000;

describe.skipIf(because(whyNoAnsible))("Python's jinja2 and ours", () => {
  test("agree on random expressions", async () => {
    const samples = (await fc.sample(randomExpression, { numRuns: runs, seed })).filter(hasNoAddress);
    expect(differences(samples.map((text) => `{{ ${text} }}`)).slice(0, 20)).toEqual([]);
  });

  test("agree on random templates", async () => {
    const samples = (await fc.sample(randomTemplate, { numRuns: runs, seed })).filter(hasNoAddress);
    expect(differences(samples).slice(0, 20)).toEqual([]);
  });
});
