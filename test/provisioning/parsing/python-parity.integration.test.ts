import { describe, expect, test } from "vitest";
import { Float } from "../../../src/base/data/json.ts";
import { sourcePath } from "../../../src/base/source-files.ts";
import type { SourceNode } from "../../../src/provisioning/parsing/node.ts";
import { parseYaml } from "../../../src/provisioning/parsing/parse-yaml.ts";
import { splitShellWords } from "../../../src/provisioning/parsing/split-shell-words.ts";
import { parseLiteralOrString, parseLiteralToJson } from "../../../src/provisioning/python-compat/literal.ts";
import { pythonRepr } from "../../../src/provisioning/python-compat/print.ts";
import fc from "../../support/property.ts";
import { evaluatePython } from "../../support/python.ts";
import { because, whyNoAnsible } from "../../support/skip-reasons.ts";

const span = { file: "x", line: 1, column: 1 };
const samples = 3000;
const sampleOf = (unit: fc.Arbitrary<string>, maxLength: number): Promise<string[]> =>
  fc.sample(fc.string({ unit, maxLength }), { numRuns: samples, seed: 7 });

/** Intended differences: integers too large for a double, complex numbers and bytes stay strings; sets become lists. */
const literalOracle = `
import ast, warnings
warnings.simplefilter("ignore")
def plain(v):
    if isinstance(v, bool) or v is None or isinstance(v, (str, float)): return v
    if isinstance(v, int): return v if abs(v) < 2**53 else "big"
    if isinstance(v, set): return "other"
    if isinstance(v, list): return [plain(i) for i in v]
    if isinstance(v, tuple): return tuple(plain(i) for i in v)
    if isinstance(v, dict): return {plain(k): plain(i) for k, i in v.items()}
    return "other"
result = []
for text in data:
    try: value = ast.literal_eval(text)
    except (ValueError, SyntaxError, MemoryError, TypeError): value = text
    try: shown = plain(value)
    except TypeError: shown = "other"
    result.append(repr(shown))
`;

describe.skipIf(because(whyNoAnsible))("compared with real Python", () => {
  test("literals parse as with ast.literal_eval", async () => {
    const texts = await sampleOf(
      fc.constantFrom(..."0123456789.eE-+xXobB_ ,[](){}:'\"\\#nTrueFalsN".split("")),
      9,
    );
    const theirs = evaluatePython(literalOracle, texts) as string[];
    const different = texts.flatMap((text, index) => {
      const mine = pythonRepr(parseLiteralOrString(text, span));
      const wanted = theirs[index] ?? "";
      return mine === wanted || /other|big/.test(wanted) ? [] : [{ text, mine, wanted }];
    });
    expect(different).toEqual([]);
  });

  test("values that JSON cannot represent keep their types on the way to and from the Python bridge", () => {
    const program = `
from types import SimpleNamespace as Stub
import collections, datetime, os, runpy
stub = Stub(loader=None, template=None, vault=None, wrap_var=None, DataLoader=lambda: Stub(load=lambda text: text))
for name in ("", ".plugins", ".parsing", ".parsing.dataloader", ".utils.unsafe_proxy"): sys.modules["ansible" + name] = stub
runpy.run_path(${JSON.stringify(sourcePath("provisioning/python-bridge/launch.py"))})["load_package"]()
from provision_bridge.output import answers
from provision_bridge.values import received, sent
os.dup2(answers, 1)
class Unsafe(str): __UNSAFE__ = True
class AnsibleVaultEncryptedUnicode:
    _ciphertext = b"closed"
    def __str__(self): return "open"
values = [AnsibleVaultEncryptedUnicode(), {"k": [Unsafe("{a}"), Unsafe("b"), "{c}"]}, datetime.timedelta(days=1, seconds=0.5),
    (1,), collections.namedtuple("Pair", "x")(2), b"\\xc3\\xa9\\xff", datetime.date(2026, 1, 2), {"1": None}, 1j]
result = [[sent(v) for v in values], [sent(v, True) for v in values[:4]], [repr(received(v)) for v in data], "" in sys.path]`;
    const kind = (name: string, of: unknown) => ({ __provision_kind: name, of });
    const given = [
      kind("span", 90),
      kind("vault", "a\nb"),
      kind("time", "2026-01-02"),
      { k: [kind("pairs", [[1, kind("tuple", [2])]])] },
    ];
    expect(evaluatePython(program, given)).toEqual([
      [
        "open",
        { k: ["{a}", "b", "{c}"] },
        kind("span", 86_400.5),
        { ...kind("tuple", [1]), named: {} },
        { ...kind("tuple", [2]), named: { x: 2 } },
        "é\udcff",
        kind("time", "2026-01-02"),
        kind("pairs", [["1", null]]),
        "1j",
      ],
      [
        { __ansible_vault: "closed" },
        { k: [{ __ansible_unsafe: "{a}" }, { __ansible_unsafe: "b" }, "{c}"] },
        { __ansible_unsafe: "1 day, 0:00:00.500000" },
        [1],
      ],
      [
        "datetime.timedelta(seconds=90)",
        String.raw`'!vault "a\\nb"'`,
        "datetime.date(2026, 1, 2)",
        "{'k': [{1: (2,)}]}",
      ],
      false,
    ]);
  });

  test("shell words split as with shlex, except for a # inside a word", async () => {
    const texts = await sampleOf(fc.constantFrom(..."ab='\"\\# \t".split("")), 10);
    const oracle = `
import shlex
result = []
for text in data:
    try: result.append(shlex.split(text, comments=True))
    except ValueError: result.append(None)
`;
    const theirs = evaluatePython(oracle, texts) as (string[] | null)[];
    const different = texts.flatMap((text, index) => {
      const split = splitShellWords(text);
      if ("problem" in split && split.problem === "hash-in-word") return [];
      const mine = "words" in split ? split.words.map((word) => word.text) : null;
      return JSON.stringify(mine) === JSON.stringify(theirs[index])
        ? []
        : [{ text, mine, theirs: theirs[index] }];
    });
    expect(different).toEqual([]);
  });

  test("plain YAML scalars parse as with PyYAML", async () => {
    const texts = await sampleOf(fc.constantFrom(..."0123456789.eE-+xob_:~nulyesNOftrainf".split("")), 7);
    const yamls = texts
      .filter((text) => !/^[-?:]|:$|^[.]+$/.test(text) || text === "")
      .map((text) => `k: ${text}`);
    const oracle = `
import yaml
def plain(v):
    if isinstance(v, int) and not isinstance(v, bool) and abs(v) >= 2**53: return "other"
    return v if v is None or isinstance(v, (str, int, float)) else "other"
result = []
for text in data:
    try: result.append(repr(plain(yaml.safe_load(text)["k"])))
    except Exception: result.append("other")
`;
    const theirs = evaluatePython(oracle, yamls) as string[];
    const different = yamls.flatMap((text, index) => {
      const mine = valueUnder(text);
      const wanted = theirs[index] ?? "";
      return mine === wanted || wanted === "'other'" || wanted === "other" ? [] : [{ text, mine, wanted }];
    });
    expect(different).toEqual([]);
  });
});

function valueUnder(yaml: string): string {
  const root: SourceNode = parseYaml(yaml, "x.yml");
  const [entry] = root.kind === "map" ? root.entries : [];
  return entry === undefined ? "nothing" : pythonRepr(entry.value);
}

test("a whole float in a Python literal stays a float", () => {
  expect(parseLiteralToJson("{'php': 8.0, 'workers': 8}")).toEqual({ php: new Float(8), workers: 8 });
});
