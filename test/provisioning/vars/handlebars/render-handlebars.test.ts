import { describe, expect, test } from "vitest";
import { objectOfPairs } from "../../../../src/base/data/json.ts";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { parseHandlebars } from "../../../../src/provisioning/vars/handlebars/render-handlebars.ts";
import { renderTemplateFile } from "../../../../src/provisioning/vars/render.ts";
import { errorFieldsOf } from "../../project-files.ts";
import { contextOf } from "../contexts.ts";

const context = contextOf({
  data: {
    port: 80,
    html: "<a&b=c>",
    yes: true,
    none: null,
    empty: [],
    ports: objectOfPairs([
      [443, "a"],
      ["80", "b"],
    ]),
    hosts: [
      { id: 1, name: "a" },
      { id: 2, name: "b", role: "x" },
    ],
    settings: { tick: 2000, path: "/var" },
  },
  templates: { address: "http://h:{{ port }}", broken: "{{ nope }}" },
});
const run = (text: string): string => renderTemplateFile({ text, file: "t.hbs", language: "hbs" }, context);
function renderErrorOf(text: string): ProvisionError {
  try {
    run(text);
  } catch (error) {
    if (error instanceof ProvisionError) return error;
    throw error;
  }
  throw new Error("nothing was refused");
}

describe("a Handlebars template", () => {
  test.each<[string, string]>([
    ["{{port}} {{html}} {{yes}} [{{none}}]", "80 <a&b=c> true []"],
    ["{{address}}", "http://h:80"],
    ["{{ports.[443]}} {{ports.[80]}} {{#each ports}}{{@key}};{{/each}}", "a b 443;80;"],
    [
      "{{lt 1 1}} {{lte 1 1}} {{gt 1 1}} {{gte 1 1}} {{lte 1 2}} {{gte 1 2}}",
      "false true false true true false",
    ],
    ["{{#if yes}}{{port}}{{else}}{{broken}}{{/if}}", "80"],
    ["{{#each hosts}}\nserver.{{id}}={{name}}:{{../port}}\n{{/each}}\n", "server.1=a:80\nserver.2=b:80\n"],
    ["{{#each hosts as |h i|}}{{i}}{{h.name}}{{#unless @last}},{{/unless}}{{/each}}", "0a,1b"],
    ["{{#each settings as |value key|}}{{key}}={{value}};{{/each}}", "tick=2000;path=/var;"],
    ["{{#each settings}}{{@key}}={{this}};{{/each}}", "tick=2000;path=/var;"],
    ["{{#each empty}}x{{else}}none{{/each}}", "none"],
    ["{{#each hosts}}{{#if role}}{{role}}{{else}}-{{/if}}{{/each}}", "-x"],
    ["{{#with settings}}{{tick}}{{@root.port}}{{/with}}", "200080"],
    ["{{hosts.1.name}}{{lookup settings 'path'}}", "b/var"],
    ["{{default nowhere 'x'}}{{default settings.nowhere 'y'}}{{#if (defined nowhere)}}z{{/if}}", "xy"],
    ["{{json hosts.[0]}} {{length hosts}} {{add port 1}} {{upper 'a'}}", '{"id": 1, "name": "a"} 2 81 A'],
    ["{{#if (and yes (eq port 80))}}one{{else if no}}two{{/if}}", "one"],
    ["a\n  {{~#if yes~}}  b  {{~/if~}}\nc", "abc"],
    ["{{!-- note --}}x{{! y }}", "x"],
    ["\\{{port}}", "{{port}}"],
  ])("%j gives %j", (text, wanted) => {
    expect(run(text)).toBe(wanted);
  });

  test.each<[string, string, number, number]>([
    ["x\n {{prt}}", '"prt" is undefined', 2, 4],
    ["{{settings.tik}}", 'there is no key "tik" among "tick", "path"', 1, 3],
    ["{{#each hosts}}{{role}}{{/each}}", 'there is no key "role" among "id", "name"', 1, 18],
    ["{{#each nowhere}}{{/each}}", '"nowhere" is undefined', 1, 9],
    ["{{broken}}", '"nope" is undefined', 1, 1],
    ["{{settings}}", "a dict is not a string: use {{json …}} or one of its members", 1, 3],
    ["{{frob port}}", 'there is no helper "frob"', 1, 3],
    ["{{> part}}", "a template cannot have partials or decorators", 1, 1],
    ["{{constructor}}", '"constructor" is undefined', 1, 3],
    ["{{settings.__proto__}}", 'there is no key "__proto__" among "tick", "path"', 1, 3],
    ["{{hosts.constructor}}", 'a list has no member "constructor"', 1, 3],
    ["{{#each port}}{{/each}}", "{{#each}} expects a list or a mapping, got an int", 1, 1],
  ])("an error gives the line, column and cause (template: %j, cause: %s)", (text, state, line, column) => {
    const error = renderErrorOf(text);
    expect([error.state, error.span?.line, error.span?.column]).toEqual([state, line, column]);
  });

  test("is rejected if a block is not closed, and a syntax error reports its line and column", () => {
    expect(renderErrorOf("{{#each hosts}}\n{{id}}\n").state).toBe("a block is not closed");
    const error = renderErrorOf("a\n{{join hosts.0 1}}");
    expect([error.span?.line, error.span?.column]).toEqual([2, 14]);
  });
});

test.each([
  ["{{#each hosts}}{{#each ../hosts}}{{@../index}}{{@index}} {{/each}}{{/each}}", "00 01 10 11 "],
  ["{{#each hosts}}{{#with name}}{{#each ../../hosts}}{{@../index}}{{/each}}{{/with}}{{/each}}", "0011"],
  ["{{#each none}}x{{else}}nothing{{/each}}", "nothing"],
  ["{{#with none}}x{{else}}nothing{{/with}}", "nothing"],
  ["{{#if null}}x{{else}}nothing{{/if}}", "nothing"],
])("nested blocks see outer block data, and null takes the else branch: %s", (text, made) => {
  expect(run(text)).toBe(made);
});

test.each([
  ["{{../port}}", "goes up further"],
  ["{{#if}}x{{/if}}", "expects a value"],
  ["{{#eahc hosts}}x{{/eahc}}", "eahc"],
  ["{{#if yes}}x{{/each}}", "doesn't match"],
])("a misused block or parent path is rejected (template: %s, error contains: %s)", (text, words) =>
  expect(renderErrorOf(text).message).toContain(words),
);

test.each([
  ["{{default nope 'x'}} {{defined nope}} {{length settings}} {{length hosts}}", "x false 2 2"],
  ["{{json settings}} {{json 'é'}}", '{"tick": 2000, "path": "/var"} "é"'],
  ["{{#if empty}}a{{else}}b{{/if}}{{#each false}}c{{else}}d{{/each}}", "bd"],
  ["{{#each hosts}}{{@first}} {{@root.settings.tick}} {{/each}}", "true 2000 false 2000 "],
  ["{{#each hosts as |name|}}{{name.id}}{{this.name}}{{/each}}", "1a2b"],
  ["{{#each hosts as |port|}}{{../port}}{{/each}}", "8080"],
  ["{{#each hosts}}{{#each ../hosts}}{{#with this}}{{@../index}}{{/with}}{{/each}}{{/each}}", "0011"],
  ["{{1}} {{concat (add)}}", "1 0"],
])(
  "literals, block parameters, ../ paths and @ variables resolve to their values (template: %s, output: %s)",
  (text, written) => expect(run(text)).toBe(written),
);

test.each<[string, object]>([
  ["{{upper 'a' 'b'}}", { state: "{{upper}} expects 1 values, and 2 were given" }],
  ["{{default port}}", { state: "{{default}} expects 2 values, and 1 were given" }],
  ["{{not nope}}", { state: '"nope" is undefined' }],
  ["{{length}}", { state: '"length" is undefined' }],
  ["{{this}}", { state: '"this" is only valid inside each and with' }],
  ["{{#if nope}}a{{/if}}", { state: '"nope" is undefined' }],
  ["{{#each settings.nope}}a{{/each}}", { state: expect.stringContaining("nope") }],
  ["{{#with settings.nope}}a{{/with}}", { state: expect.stringContaining("nope") }],
  ["{{#each yes}}a{{/each}}", { state: expect.stringContaining("expects a list or a mapping") }],
  ["a\nb\n  {{#if port}}{{/each}}", { state: "if doesn't match each", at: "3:6" }],
  ["{{port", { state: expect.not.stringContaining("a block") }],
  ["{{port ", { state: "the template ends within braces" }],
  ["=b}}\n{{=b}}", { state: "syntax error: =b}}", at: "2:3" }],
  ["a\n{{/if}}", { state: "syntax error: {{/if}}", at: "2:1" }],
])("a malformed template is rejected with a description of the syntax error (%j)", (text, said) => {
  expect(errorFieldsOf(() => run(text))).toMatchObject(said);
});

test("a template is parsed once, and at most 500 are cached", () => {
  const first = parseHandlebars("{{kept}}");
  expect(parseHandlebars("{{kept}}")).toBe(first);
  for (let count = 0; count < 500; count++) parseHandlebars(String(count));
  expect(parseHandlebars("{{kept}}")).not.toBe(first);
});

test.each([
  ["{{indent 'a\nb\n\nc' 2}}", "a\n  b\n\n  c"],
  ["{{#if one}}a{{/if}}{{#if 0}}b{{/if}}{{#if ''}}c{{/if}}", "a"],
  ["{{odd.a1}}{{odd.[1a]}}{{long.[10]}}", "xyk"],
  ["{{#each one as |thistle|}}{{thistle}}{{/each}}{{#each one as |isthis|}}{{isthis}}{{/each}}", "77"],
])(
  "indent skips blank lines, 0 and '' are falsy, and names may contain digits or \"this\" (template: %j, output: %j)",
  (text, made) => {
    const data = { one: [7], odd: { a1: "x", "1a": "y" }, long: [..."abcdefghijk"] };
    expect(renderTemplateFile({ text, file: "t.hbs", language: "hbs" }, contextOf({ data }))).toBe(made);
  },
);

test.each<[string, object]>([
  ["{{prt}}", { fix: 'write "port" instead of "prt"' }],
  ["{{port a=1}}", { state: 'there is no helper "port"' }],
  [
    `${"\n".repeat(10)}${" ".repeat(10)}{{#if port}}{{/each}}`,
    { state: "if doesn't match each", at: "11:14" },
  ],
  ["{{#if port}}\nab", { state: "a block is not closed", at: "2:3" }],
  ["{{=abcdefghijklm}}", { state: "syntax error: =abcdefghi", at: "1:3" }],
  ["a\nb\n{{!-- c", { at: "3:1" }],
  ["{{#each hosts}}{{../this}}{{/each}}", { state: '"this" is only valid inside each and with' }],
])(
  "an invalid template is rejected with the cause or position of the mistake (template: %j, error: %j)",
  (text, said) => expect(errorFieldsOf(() => run(text))).toMatchObject(said),
);
