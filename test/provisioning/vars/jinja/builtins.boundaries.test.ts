/** Rarely used expressions, with the values on both sides of each boundary. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { contextOf, renderText, span } from "../contexts.ts";

const at = (expression: string): unknown => renderText(`{{ ${expression} }}`, span, contextOf({}));

test.each<[string, unknown]>([
  ["'abcd'.translate(''.maketrans('ab', 'xy', 'c'))", "xyd"],
  ["'abc'.translate(''.maketrans({'a': 'long', 98: none}))", "longc"],
  ["'ab'.translate({97: 0, 98: 1114111})", "\0\u{10ffff}"],
  ["['😀' > '～', '～' > '😀']", [true, false]],
  ["[2 in range(3), 3 in range(3)]", [true, false]],
  ["[1].__class__.__name__", "list"],
  ["['1.5K free', '2 Kilobytes', '10.'] | map('human_to_bytes')", [1536, 2048, 10]],
  ["['1e3' | filesizeformat, '%Y' | strftime('1.7e9')]", ["1.0 kB", "2023"]],
  ["'a' | password_hash('md5', 1234) == 'a' | password_hash('md5', '1234')", true],
  ["'a' | hash('sha512_256') | length", "64"],
  ["[[] | difference(none), [] | intersect(nothing)]", [[], []]],
  ["['a'] | random(start=0, step=none)", "a"],
  ["[1, 2] | max(attribute=none)", "2"],
  ["['[1]' | list | length, '[1]' | join | length]", [3, 3]],
  ["{'a': 1} | combine('None', 'null')", { a: 1 }],
  ["[1][nothing] | default(2)", "2"],
  ["('Mon Jan  6 01:02:03 2020' | to_datetime('%c')) == ('01/06/20 01:02:03' | to_datetime('%x %X'))", true],
  ["['6Q==' | b64decode('latin-1'), '77u/YQ==' | b64decode('utf-8-sig')]", ["é", "a"]],
  ["[1, 2] | quote", "'[1, 2]'"],
  ["'k' | extract(nothing) | default('none there')", "none there"],
  ["[{'a': 1}] | subelements('a.b', skip_missing=true)", []],
  ["[1] | combinations(0) | list", [[]]],
  ["'open' | unvault('secret')", "open"],
  ["'0.0.0.1' | ipmath(-1)", "0.0.0.0"],
  ["'255.255.255.254' | ipmath(1)", "255.255.255.255"],
  ["[] | cidr_merge('span') is none", true],
  ["[[{'n': 2}, {'n': 1}]] | community.general.lists_mergeby('n')", [{ n: 2 }, { n: 1 }]],
  [
    "[{'n': 1, 'l': [1]}, {}] | community.general.lists_mergeby([{'n': 1, 'l': [2]}], index='n', list_merge='append')",
    [{ n: 1, l: [1, 2] }],
  ],
])("the expression %s evaluates to %j", (expression, value) => {
  expect(at(expression)).toEqual(value);
});

test.each([
  ["''.maketrans('ab', 'x')", "of the same length"],
  ["''.maketrans({'ab': 1})", "one character"],
  ["'a'.translate('b')", "takes a mapping"],
  ["'a'.translate({97: -1})", "the number -1"],
  ["'a'.translate({97: 1114112})", "the number 1114112"],
  ["1 < nothing", "nothing"],
  ["nothing in 'text'", "nothing"],
  ["[] | rekey_on_member('a', 'keep')", 'unknown value "keep"'],
  ["1 | rekey_on_member('a')", "not a valid list"],
  ["[1, 2, 3] | community.general.groupby_as_dict('a')", "#0 is not a mapping"],
  ["[{'a': 1}, {}] | community.general.groupby_as_dict('a')", "not contained in element #1"],
  ["[{'a': 1}, {'a': 1}] | community.general.groupby_as_dict('a')", "Multiple sequence entries"],
  ["[[1, 2, 3]] | community.general.dict", "expects pairs"],
  ["1 | community.general.counter", "must be a sequence"],
  ["[{}] | community.general.counter", "hashable"],
  ["'a' | vault('right') | unvault('wrong')", "does not decrypt"],
  ["'a' | password_hash('sha512', '$')", "salt must have"],
  ["'a' | password_hash('rot13')", 'does not support "rot13"'],
  ["1 | subelements('a')", "a list of dicts"],
  ["[1] | subelements('a', skip_missing=true)", "should point to a dictionary"],
  ["[] | random", "an empty list"],
  ["1.5 | random", "integers"],
  ["[1] | combinations(-1)", "not negative"],
  ["[1] | union('a')", "write it in [ ]"],
  ["[[1]] | unique(case_sensitive=false)", "unique filter failed"],
  ["'0.0.0.0' | ipmath(-1)", "outside the address range"],
  ["'255.255.255.255' | ipmath(1)", "outside the address range"],
  ["lookup('subelements', [], 'a', {}, 1)", "two or three items"],
  ["lookup('vars', 1)", "not a valid variable name"],
])(
  "a Jinja expression with an out-of-range or mistyped value fails with the reason (expression: %s, error: %s)",
  (expression, why) => {
    expect(() => at(expression)).toThrow(why);
  },
);

test.each<[string, unknown]>([
  ["'inf' | int(7) == 7", true],
  ["[('nan' | float) <= 1, 1 >= ('nan' | float)]", [false, false]],
  ["[('inf' | float) ** 2 > 1, 2 ** ('inf' | float) > 1]", [true, true]],
  ["['a'.ljust(' +2.75 '), 'a'.ljust(none), 'a'.ljust(2, none)]", ["a ", "a", "a "]],
  [
    `'a]b|"c""d""e"]f' | replace('|', '%c' % 10) | from_csv(delimiter=']', strict=true)`,
    [{ a: 'c"d"e', b: "f" }],
  ],
  ["'a,b|c, d' | replace('|', '%c' % 10) | from_csv(skipinitialspace=true)", [{ a: "c", b: "d" }]],
  [
    "['1.2.3.4/8/8', '1.2.3.4.5', '01.2.3.4', '1.2.3.4x', '1.2.3.x4', '1.2.3.', '1.2.3.4/255.0.255.0'] | ipaddr",
    [],
  ],
  ["['1::2::3', 'g::1', '::12345', '::1g', '::g1', '::1.2.3.4x', '::1/129'] | ipaddr", []],
  [
    "['::ffff:10.20.30.40', '::1/ffff:ff00::', '1.2.3.4/0.0.0.255'] | ipaddr",
    ["::ffff:10.20.30.40", "::1/24", "1.2.3.4/24"],
  ],
  ["['::1', '0.0.0.1'] | ipaddr('0.0.0.0/8')", ["0.0.0.1"]],
  ["('1' * 4300) | int > 0 and ('1' * 4301) | int(-1) < 0", true],
  ["query('sequence', start=2, end=3)", ["2", "3"]],
  ["(['word'] * 30) | to_yaml(width='inf' | float)", `[${Array(30).fill("word").join(", ")}]\n`],
  ["['2026-01-02 03:04:05' | to_datetime] | to_yaml", "['2026-01-02 03:04:05']\n"],
  ["{'b': 1, 443: 2, 'a': 3, 80: 4} | to_json(sort_keys=true)", '{"80": 4, "443": 2, "a": 3, "b": 1}'],
  ["[{'failed': true} | failed, {'failed': true} | success]", [true, false]],
  ["['a' | type_debug == 'AnsibleUnicode', 'AnsibleUnsafeText' == 'a' | type_debug]", [true, true]],
  ["['a'.__class__.__name__ in ['AnsibleUnicode'], 1 | type_debug in ['AnsibleUnicode']]", [true, false]],
  [
    "['a' | type_debug == 'int', 'str' == 'AnsibleUnicode', 'AnsibleUnicode' == 'str']",
    [false, false, false],
  ],
  ["[gone in [], gone | type_debug]", [false, "AnsibleUndefined"]],
  ["[gone | default, gone | default(none)]", ["", null]],
  ["[[{'n': 1}], {'n': 2}] | lists_mergeby('n') | length", "2"],
  ["'x\\ny\\n' | replace('\\n', '%c' % 10) | from_csv", [{ x: "y" }]],
  ["'a|b||,|' | replace('|', '%c' % 10) | from_csv", [{ a: "b" }, { a: "", null: [""] }]],
  ["('a' | password_hash('md5', 'salt')) != ('a' * 4096) | password_hash('md5', 'salt')", true],
  ["[true | ipaddr, none | ipaddr, 'x' | ipsubnet, 'x' | nthhost(1)]", [false, false, false, false]],
  [
    "[1 | ipaddr('cidr'), '1/32' | ipaddr, 4294967296 | ipaddr('cidr')]",
    ["0.0.0.1/32", "1.0.0.0/32", "::1:0:0/128"],
  ],
  ["[(2 ** 128 - 1) | ipaddr('version'), (2 ** 128) | ipaddr]", [6, false]],
  ["['10.0.0.1' | ipaddr('ipv4'), '::ffff:0.0.0.0/96' | ipaddr('ipv4')]", ["10.0.0.1", "0.0.0.0/0"]],
  ["['10.0.0.1/x', '::1.2.3.256', '::g', '1:2:3:4:5:6:7::'] | ipaddr", ["1:2:3:4:5:6:7:0"]],
  [
    "['10.0.0.0/24' | ipsubnet(33), '10.0.0.1' | ipsubnet(0), '10.0.0.1' | ipsubnet(32)]",
    [false, "0.0.0.0/0", false],
  ],
  [
    "['10.0.0.5' | ipsubnet(24, -1), '10.0.0.5' | ipsubnet(24, -8), '10.0.0.5' | ipsubnet(24, -9)]",
    ["10.0.0.4/31", "10.0.0.0/24", false],
  ],
  ["['Pz8-' | b64decode, 'Pz8_' | b64decode]", ["??>", "???"]],
  ["['0.0.0.0/0', '0.0.0.0/0', '::/0'] | cidr_merge", ["0.0.0.0/0", "::/0"]],
  ["['10.0.0.0/25', '10.0.0.0/24', '10.0.0.0/26'] | cidr_merge", ["10.0.0.0/24"]],
  ["['10.0.0.0/24', '10.0.0.0/22', '10.0.0.0/23'] | cidr_merge", ["10.0.0.0/22"]],
  ["['x' | hwaddr, 'x' | hwaddr('bool'), '1A:2b:3c:4d:5e:6f' | hwaddr]", [null, null, "1A:2b:3c:4d:5e:6f"]],
])("the expression %s evaluates to %j", (expression, value) => expect(at(expression)).toEqual(value));

describe("in the time zone UTC+2", () => {
  afterEach(() => vi.unstubAllEnvs());

  test.each([
    ["now() | string", "1970-01-02 02:00:00.750000"],
    ["now().hour ~ ' ' ~ now(utc=true).hour", "2 0"],
    ["now(fmt='%H %z %s')", "02  86400"],
    ["now(true, '%H %z %s')", "00  79200"],
    ["now().astimezone().replace(hour=3).strftime('%H %z %Z.') ~ now(true).strftime('%Z')", "03 +0200 +02."],
    ["('1970-01-02 02:00:00.25' | to_datetime('%F %T.%f')).timestamp()", "86400.25"],
    ["(now() + (now() - now(true))).strftime('%H %z')", "04 "],
    ["'%H' | strftime", "02"],
    ["'%H' | strftime(none, true)", "00"],
    ["now().fromtimestamp(0) ~ ' ' ~ now().utcfromtimestamp(0)", "1970-01-01 02:00:00 1970-01-01 00:00:00"],
    ["'86400' | to_datetime('%s') | string", "1970-01-02 02:00:00"],
  ])("%s evaluates to %s", (expression, value) => {
    vi.stubEnv("TZ", "Etc/GMT-2");
    expect(renderText(`{{ ${expression} }}`, span, contextOf({}, { now: () => 86_400_750 }))).toBe(value);
  });
});
