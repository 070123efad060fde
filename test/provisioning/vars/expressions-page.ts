/** docs/expressions.md as text. */
import {
  type Example,
  filterExamples,
  lookupExamples,
  testAliases,
  testExamples,
} from "./expression-examples.ts";

const cell = (text: string): string => text.replaceAll("|", "\\|").replaceAll("\n", "⏎");
const code = (text: string): string => (text === "" ? "" : `\`${cell(text)}\``);

function table(examples: readonly Example[]): string {
  const rows = examples.map(
    ({ name, says, expression, prints }) =>
      `| ${code(name)} | ${cell(says)} | ${code(expression)} | ${code(prints)} |`,
  );
  return ["| name | gives | example | prints |", "|---|---|---|---|", ...rows].join("\n");
}

export function expressionsPage(): string {
  const aliases = Object.entries(testAliases).map(([alias, name]) => `\`${alias}\` = \`${name}\``);
  return `# Expressions

Strings in playbooks, inventories and variable files may hold Jinja: \`{{ expression }}\`, \`{% statement %}\`,
\`{# comment #}\`. \`when\`, \`until\`, \`changed_when\`, \`failed_when\` and \`assert\` take a bare expression. Template files that end
in \`.j2\` are Jinja, those that end in \`.hbs\` are Handlebars.

The language is Jinja 3.1 with Python's meaning: an empty list is false, \`1 == "1"\` is false, \`3 / 2\` is 1.5, \`%\` formats
text. All statements are there: if, for, set, with, macro, call, filter, block, extends, include, import, raw, do, break,
continue.

## What to know

- As with Ansible, a string comes to text: \`"{{ 1 + 1 }}"\` is the text \`2\`, and within an expression numbers stay numbers. Only
  the name alone of a variable that is a number, and no template itself, keeps it: \`"{{ port }}"\`. Lists, mappings and truth
  values stay what they are, and text that looks like one becomes one: \`[{{ a }}, {{ b }}]\` is a list,
  \`{% if a %}True{% else %}False{% endif %}\` a truth value. What \`to_json\`, \`to_yaml\` or \`string\` made stays text, also by way of
  branches, variables, facts, items and \`hostvars\`. Without them an argument that takes text (\`line\`, \`stdin\`) gets \`{"a": {{ n }}}\` as
  Python prints it, \`{'a': 1}\`.
- \`to_yaml\` and \`to_nice_yaml\` write a \`!vault\` value as its ciphertext wherever it was only handed on (\`hostvars\`, \`combine\`,
  \`dict2items\`, \`default\`); \`to_json\` does so with \`vault_to_text=false\`. In clear is what has gone through a string (\`"{{ secret }}"\`), a
  filter of texts (\`string\`), a plugin, \`add_host\` or a registered result, and a text that a filter got both open and closed.
  To \`is string\` and \`type_debug\` such a value is text; in Ansible 2.14 it is so only once it has gone through a string.
- A name that is undefined is an error with its file, line and column, unless \`default\` or \`is defined\` guards it. An inline
  \`if\` without \`else\` gives nothing.
- Variables are rendered when they are used. One that refers to itself is an error that shows the circle. A member is rendered
  without its siblings, so \`conf.port\` may be used within \`conf\`.
- A variable that is another each time (\`random\`, \`now()\`, \`lookup('password', '/dev/null')\`) is the same throughout one text,
  condition or .j2 file, as in Ansible. It is drawn anew in each argument, item of \`loop\`, included file and other variable, and in each round
  of a \`for\` or call of a macro, unless the template names it outside of them too. \`set_fact\` keeps one for good.
- What a host said (facts, registered results) and what lookups read is never rendered, however it looks.
- In \`{{ }}\` of a playbook a backslash stands for itself, as YAML has read it already: \`regex_replace('(a)', '\\1')\`. In
  template files and conditions write \`'\\\\1'\`, as in Python.
- A random number, a shuffled list or a password drawn with a seed is the one that Ansible draws. \`to_nice_yaml\` folds lines
  as PyYAML does. A file taken in by \`include\` ends without its last newline, a rendered file as its template ends.
- Names may carry their collection: \`ansible.builtin.\`, \`ansible.utils.\`, \`community.general.\` and the like. \`json_query\` is JMESPath.
- \`append\`, \`update\` and their kin change a variable for the template that calls them, and for nobody else. As in Ansible, each round
  of a \`for\` and each call of a macro gets the variable anew, unless the template names it outside of them too.
- Braces in a condition (\`when: "{{ item.cond }}"\`, \`{{ item }} is defined\`) put text into it that a file of the project
  gives, also by way of loops and \`set_fact\`. What a host or a lookup said stays a value, or a part of a name where only
  that makes sense (\`ansible_{{ item }}\`), and fails the task where it looks like a condition.
- A condition that fails for an undefined \`x\`, and somewhere has \`x is defined\` or its like, is what the first of these says, as in
  ansible-core 2.14 (\`x == 1 or x is not defined\` is true). It is warned of, since newer ones fail there.
- Conditions: \`-e flag=false\` gives text; a condition takes the words no, false, off and 0 for what they mean.
- Nothing but data can be reached: no attribute of Python's or JavaScript's objects, no file and no command except through the
  lookups below.
- Limits: 8 MiB of text (or as much as a filter was given; 16 MiB by \`b64encode\`, \`join\` and \`to_json\`; one longer text that was read may be printed besides; all texts together, half of the heap), 2,000,000 steps (rounds of loops, members written or compared), 1,000,000 items in a list that is made,
  100 templates deep, half a second for one regular expression (for each MiB of the text, up to 4 s). What only looks at data
  (a round over a list that is no range, an item that is selected from) is a sixteenth of a step; beyond 2,000,000 such looks,
  or characters matched, a rendering has 40 s of the processor left.

## Filters

${table(filterExamples)}

## Tests

${table(testExamples)}

Second names: ${aliases.join(", ")}.

## Lookups

\`lookup(…)\` gives text or one value, \`query(…)\` (or \`q\`) always a list. Each is also a loop: \`with_sequence\`, \`with_dict\`, …

${table(lookupExamples)}

## Functions

\`range\`, \`dict\`, \`namespace\`, \`cycler\`, \`joiner\`, \`now(utc=false, fmt=…)\`, \`undef(hint=…)\`; the names \`omit\` (leave the argument
out), \`vars\` and \`hostvars\`.

## Handlebars

Nothing is escaped. \`{{name}}\` of something unknown is an error; \`{{default name "x"}}\` and \`{{#if (defined name)}}\` guard it. A
member that may be missing may stand in \`if\` and \`unless\`. Blocks: if, unless, each (with \`@index\`, \`@key\`, \`@first\`, \`@last\`,
\`as |item key|\`), with. Helpers: lookup, default, defined, join, json (\`indent=2\`), eq, ne, lt, lte, gt, gte, and, or, not, add,
subtract, multiply, length, lower, upper, replace, concat, indent. Inside \`each\` a variable is \`{{../name}}\`.
`;
}
