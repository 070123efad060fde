/** The arguments that filters and tests accept, and their errors for invalid ones. */
import { expect, test, vi } from "vitest";
import type { PluginCall } from "../../../../src/provisioning/vars/plugins.ts";
import type { RenderContext } from "../../../../src/provisioning/vars/render-context.ts";
import { errorThrownBy } from "../../project-files.ts";
import { contextOf, renderText, span } from "../contexts.ts";

const printed = (expression: string, more: Partial<RenderContext> = {}): string =>
  String(renderText(`<{{ ${expression} }}>`, span, contextOf({ data: { nl: "\n" } }, more))).slice(1, -1);
const refusal = (expression: string) => errorThrownBy(() => printed(expression));

/** Argument names and order as in Ansible and Jinja; "!" marks a required one. */
test.each(
  `| attr name!
| b64decode encoding urlsafe
| b64encode encoding urlsafe
| batch linecount! fill_with
| combinations r!
| dict2items key_name value_name
| dict_kv key!
| dictsort case_sensitive by reverse
| difference b!
| extract container! morekeys
| flatten levels skip_nulls
| from_csv dialect fieldnames delimiter skipinitialspace strict
| groupby attribute! default case_sensitive
| groupby_as_dict attribute!
| hwaddr query alias
| indent width first blank
| int default base
| ipaddr query version alias
| ipmath amount!
| ipsubnet query index
| items2dict key_name value_name
| json_query expr!
| next_nth_usable offset!
| nthhost query!
| password_hash hashtype salt salt_size rounds ident
| pow y!
| reduce_on_network network!
| regex_findall regex! multiline ignorecase
| regex_replace pattern replacement ignorecase multiline count mandatory_count
| regex_search regex! ignorecase multiline
| rekey_on_member key! duplicates
| replace old! new! count
| slice slices! fill_with
| subelements subelements! skip_missing
| ternary true_val! false_val! none_val
| union b!
| unvault secret! vault_id vaultid
| vault secret! salt vault_id wrap_object vaultid
is divisibleby num!
is eq other!
is in seq!
is match pattern! ignorecase multiline
is regex pattern! ignorecase multiline match_type
is same_file path!
is version version! operator strict version_type`.split("\n"),
)(
  "an unknown argument, or a missing required one (marked !), is reported for the signature: x %s",
  (line) => {
    const [sign, name, ...names] = line.split(" ");
    const takes = names.join(", ").replaceAll("!", "");
    expect(refusal(`[] ${sign} ${name}(odd=1)`).state).toBe(
      `"${name}" has no argument "odd": it takes ${takes}`,
    );
    for (const [at, wanted] of names.entries())
      if (wanted.endsWith("!"))
        expect(refusal(`[] ${sign} ${name}(${"1,".repeat(at)})`).state).toBe(
          `"${name}" expects an argument "${wanted.slice(0, -1)}"`,
        );
  },
);

test.each([
  ["'10.0.0.0/8' | network_in_network", 'expects an argument "test"'],
  ["'10.0.0.0/8' | network_in_usable", 'expects an argument "test"'],
  ["'10.0.0.0/16' | ipsubnet(8)", "a /16 network has no subnets of the size /8"],
  ["'10.0.0.0/16' | ipsubnet('11.0.0.0/8')", "10.0.0.0/16 is not in the network 11.0.0.0/8"],
  ["[{'a': 1}] | rekey_on_member('b')", "Key 'b' was not found in an item"],
  ["[{'a': 1}, {'a': 1}] | groupby_as_dict('a')", "entries have attribute value 1"],
  ["[{'a': {'b': 1}}] | subelements('a.b')", "the key b should point to a list, not to an int"],
  ["[{'key': 1}] | items2dict", "to contain the keys 'key' and 'value'"],
  ["[{'value': 1}] | items2dict", "to contain the keys 'key' and 'value'"],
  ["['ab'] | items2dict(0, 1)", "and a str is in it"],
  ["'1,5K' | human_to_bytes", "is not a size in bytes"],
  ["'10.0.0.1' | ipmath('1.5')", "ipmath expects an integer"],
  ["'ab' | regex_search('(a)', '\\g<>')", "Unknown argument"],
  ["['ab'] | dict", "dict expects pairs"],
  ["[1] | map(1)", "expected the name of a filter"],
  ["1 | json_query(1)", "expected a JMESPath expression"],
  ["1 | split", "expected text for split"],
  ["'x' | human_readable", "human_readable() failed on bad input"],
  ["'%Y' | strftime('x')", "Invalid value for epoch value"],
  ["'a' | unicode_normalize('XNFC')", 'not "XNFC"'],
  ["'a' | regex_search(1)", "expected a regular expression"],
  ["'a' | regex_search('(a)', 'x\\1')", "Unknown argument"],
  ["'a' | regex_search('(a)', 'x')", "Unknown argument"],
  ["'a' | regex_search('(a)', '\\\\1')", "with one backslash"],
  ["'aab' | regex_replace('a', 'b', mandatory_count=3)", "2 replacements, but 3"],
  ["'aab' | regex_replace('a', 'b', mandatory_count=1)", "2 replacements, but 1"],
  ["('a' * 9) | regex_replace('a', 'b' * 1000000) | length", "8388608"],
  ["(nl * 9) | indent('b' * 1000000) | length", "8388608"],
  ["range(9) | join('b' * 1000000) | length", "8388608"],
  ["query('sequence', 'end=1000001')", "1000000"],
  ["('a: 1' ~ nl ~ 'b: c: d') | from_yaml", "on line 2"],
  ["'ANg=' | b64decode('utf-16-le')", "the string is not valid base64"],
  ["gone | from_yaml_all", '"gone" is undefined'],
  ["'a' | password_hash('sha512', rounds=5000001)", "at most 5000000 rounds"],
  ["('a' * 4097) | password_hash('md5')", "at most 4096 characters"],
  ["('a' ~ nl ~ '\"b\"c') | from_csv(strict=true)", "must follow a closing quote, in row 2"],
  ["lookup('inventory_hostnames', 'all')", "there is no inventory here"],
  ["'a' | password_hash('bcrypt', rounds=15)", "at most 14 rounds"],
  ["'a' | password_hash('bcrypt', rounds=3)", "at least 4 rounds"],
  ["'a' | password_hash('bcrypt', rounds=4, ident='2bb')", 'not "2bb"'],
  ["'a' | password_hash('bcrypt', rounds=4, ident='12b')", 'not "12b"'],
  ["'a' | password_hash('md5', '!')", "md5 salt must have"],
  ["1 | json_query('#12345678901234567890')", 'cannot read "#1234567890123456789" in'],
  ["1 | json_query('a b12345678901234567890')", 'unexpected "b1234567890123456789"'],
  ["1 | json_query('(' * 100 ~ '@' ~ ')' * 100)", "nested too deeply"],
  ["1 | json_query('length(&a)')", "length() expects a value, got an expression"],
  ["[1] | json_query('map(a, @)')", "map() expects an expression after &"],
  ["[1] | json_query(\"join('', @)\")", "join() expects a string, got a value of type array"],
])(
  "a built-in filter or lookup rejects invalid arguments with the reason (expression: %s, error: %s)",
  (expression, said) => expect(refusal(expression).state).toContain(said),
);

test("a misspelled json_query function gets a suggestion, and mandatory fails with an undefined-variable error", () => {
  expect(refusal("1 | json_query('lenght(@)')").fix).toBe('write "length" instead of "lenght"');
  expect(refusal("ln | mandatory")).toMatchObject({
    code: "undefined-variable",
    cause: { missing: { name: "ln" } },
  });
});

// The Ansible version that recorded cases/expressions lacks these features or fails on them.
test.each([
  ["['a/./b/', '/', 'a//b/../c'] | map('normpath')", "['a/b', '/', 'a/c']"],
  ["[['/a/b/c/d', '/a/x/c/e'], ['/a', '/b'], ['a/b', 'a/b/c']] | map('commonpath')", "['/a', '/', 'a/b']"],
  ["'>>>???>>>???' | b64encode(urlsafe=true)", "Pj4-Pz8_Pj4-Pz8_"],
  ["['Pj4-Pz8_', 'Pj4-YQ==', 'Pj4-YWI', 'YWJj-=='] | map('b64decode')", "['>>>???', '>>>a', '>>>ab', 'abc']"],
  ["('a' | vault('pw', vault_id='prod')).splitlines()[0]", "$ANSIBLE_VAULT;1.2;AES256;prod"],
  ["'aab' | regex_replace('a', 'c', mandatory_count=2)", "ccb"],
  ["['1Kb', '1b', '1 kBytes'] | map('human_to_bytes')", "[1024, 1, 1024]"],
  ["2048 | human_readable(unit='k') ~ 2048 | human_readable(unit='B')", "2.00 KB2048.00 Bytes"],
  ["[{'a': 0}, {'a': 1}] | selectattr(attribute='a')", "[{'a': 1}]"],
  ["[{'a': 0} | attr('a'), 'a' | extract(container=gone) | default(1)]", "[0, 1]"],
  ["['10.0.0.0/30' | nthhost(-5), '10.0.0.1' | ipsubnet(24, 8)]", "[False, False]"],
  ["['10.0.0.0/8' | ipsubnet(10, -5), '10.0.0.0/8' | ipsubnet(10, 4)]", "[False, False]"],
  ["[' 10.0.0.1 ' | ipaddr(none), '10.0.0.1/8' | ipsubnet(none)]", "['10.0.0.1', '10.0.0.0/8']"],
  ["'10.0.0.0/8' | ipsubnet(10, none)", "4"],
  [
    "['1.2.3.4/32' | ipaddr('v6'), '::ffff:1.2.3.4/128' | ipaddr('v4')]",
    "['::ffff:1.2.3.4/128', '1.2.3.4/32']",
  ],
  ["['::ffff:1.2.3.4/95' | ipaddr('ipv4'), '0.0.0.0/8' | network_in_usable('::5')]", "[False, False]"],
  ["query('sequence', ' 010-012 ') + query('sequence', '3-2/-1')", "['8', '9', '10', '3', '2']"],
  ["[' f_f_f ' | int(base=16), 10 | random(9, seed=none)]", "[4095, 9]"],
  [
    "[{'a': 1} | combine({'a': {'b': 2}}, recursive=true), 'ab' | difference('bc')]",
    "[{'a': {'b': 2}}, ['a']]",
  ],
  [
    "['a-1', '1a', 'a1'] | json_query('map(&to_number(@), @)') + (1 | json_query(\"['', ` a`] \"))",
    "[None, None, None, '', 'a']",
  ],
  ["[[1]] | json_query('[*[0], @]')", "[None, [[1]]]"],
  [
    "query('sequence', 'end=1 format=a\"%d\"') + ['a' | vault('pw', none) != 'a' | vault('pw', none)]",
    "['a\"1\"', True]",
  ],
  [
    "['a' | hash('BLAKE2S') | length, ('a' | password_hash('sha256_crypt', 's', rounds=1000))[:3]]",
    "[64, '$5$']",
  ],
  ["['urn::a' is urn, 'a:b://c' is url]", "[False, False]"],
  ["query('sequence', '2', format='n%d')", "['n1', 'n2']"],
  ["query('flattened', [[1], {'a': 2} | dictsort])", "[1, ('a', 2)]"],
  ["1 | json_query('(' * 99 ~ '@' ~ ')' * 99)", "1"],
])("the expression %s renders as %s", (expression, prints) => expect(printed(expression)).toBe(prints));

test.each([
  [
    "['é' | hash('sha3_224'), 'é' | hash('sha3_256'), 'é' | hash('sha3_384'), 'é' | hash('sha3_512'), 'é' | hash('blake2b'), 'é' | hash('blake2s'), 'é' | hash, 'é' | md5] | map('truncate', 6, true, '', 0)",
    "['6bf95f', '9e9bf6', '91f77c', '240f19', 'ac36d2', 'decfc4', 'bf15be', '66ddcd']",
  ],
  ["'é' | to_uuid('6ba7b810-9dad-11d1-80b4-00c04fd430c8')", "ebfe0af8-3997-5ade-b634-ba92cf69f557"],
  ["' é€ ' | vault('pä€') | unvault('pä€')", " é€ "],
  ["('a' | vault('pw', vaultid='old')).splitlines()[0]", "$ANSIBLE_VAULT;1.2;AES256;old"],
  ["('a' | vault('pw', vault_id='new', vaultid='old')).splitlines()[0]", "$ANSIBLE_VAULT;1.2;AES256;new"],
  ["'a' | comment('erlang') ~ 'b' | comment(style='xml')", "%\n% a\n%<!--\n -\n - b\n -\n-->"],
  [
    "'a' | comment(decoration='; ', prefix='<', postfix='>', prefix_count=2, postfix_count=3)",
    "<\n<\n; a\n>\n>\n>",
  ],
  ["'a' | comment('cblock', beginning='(', end=')', prefix='')", "(\n * a\n *\n)"],
  ["' a ' | comment(prefix=nl, postfix_count=0)", "\n#  a "],
  ["[{'a1': {'1a': range(12) | list}}] | map(attribute='a1.1a.11')", "[11]"],
  [
    "[['a', 'B'] | map('int', default=7), ['a', 'B'] | select('match', 'b', ignorecase=true)]",
    "[[7, 7], ['B']]",
  ],
  ["[{'a': none}, {}] | map(attribute='a', default=1)", "[None, 1]"],
  ["'%S.%f' | strftime(1.5, true)", "01.500000"],
  ["'%.0f %.0f %.0f %.0f %.0f' % (4.5, 5.5, 6.5, 8.5, 10.5)", "4 6 6 8 10"],
  ["('a,b%c%c\"c%cd\",   e' % (13, 10, 10)) | from_csv(skipinitialspace=true)", "[{'a': 'c\\nd', 'b': 'e'}]"],
  ["('a%cb|1%c2' % (9, 9)) | replace('|', nl) | from_csv(dialect='excel-tab')", "[{'a': '1', 'b': '2'}]"],
  ["'a😀b'.translate(''.maketrans('😀a', 'x😁', 'b')) ~ 'a'.translate(''.maketrans('a', 'b', 'a'))", "😁x"],
  ["['éCOLE über a1b'.title(), ('a%cb%c c' % (9, 10)).split()]", "['École Über A1B', ['a', 'b', 'c']]"],
  ["'a-b (c [d <e {f gH' | title ~ ' ' ~ 'über a_b 12' | wordcount", "A-B (C [D <E {F Gh 3"],
  ["('<<>>&&%c%c' % (34, 39)) | escape", "&lt;&lt;&gt;&gt;&amp;&amp;&#34;&#39;"],
  ["'&amp;&gt;&gt;  a  b&nbsp;' | striptags | replace('%c' % 160, '_')", "&>> a b_"],
  ["{'a': '<<', 'b': 0} | xmlattr", ' a="&lt;&lt;" b="0"'],
  ["\"a'b'c\" | quote", "'a'\"'\"'b'\"'\"'c'"],
  [
    "[{'a': 'b c d~'} | urlencode, ('~.-_😀' ~ nl) | urlencode, 'a+b+%2b%2Fc%20' | urldecode]",
    "['a=b+c+d~', '~.-_%F0%9F%98%80%0A', 'a b +/c ']",
  ],
  ["[1e9, 1e12, 1e15, 1e18, 1e21] | map('filesizeformat') | join(' ')", "1.0 GB 1.0 TB 1.0 PB 1.0 EB 1.0 ZB"],
  [
    "[2 ** 30, 2 ** 40, 2 ** 50, 2 ** 60] | map('filesizeformat', true) | join(' ')",
    "1.0 GiB 1.0 TiB 1.0 PiB 1.0 EiB",
  ],
  [
    "[2 ** 40, 2 ** 50, 2 ** 60, 2 ** 70] | map('human_readable') | join(' ')",
    "1.00 TB 1.00 PB 1.00 EB 1.00 ZB",
  ],
  ["['0.7K', '.1K', ' 1T '] | map('human_to_bytes')", "[717, 102, 1099511627776]"],
  ["\"''\" | tojson", '"\\u0027\\u0027"'],
  ["{443: 2 ** 70, 80: 'é'} | to_yaml(allow_unicode=false)", '{80: "\\xE9", 443: 1180591620717411303424}\n'],
  ["['a --- b', '---', '---c'] | join(nl) | from_yaml_all", "['a --- b', '---c']"],
  ["['é' | b64encode, 'é' | b64encode('ISO-8859-1'), '6Q==' | b64decode('latin1')]", "['w6k=', '6Q==', 'é']"],
  ["'^$.|?*+()[]{}&~#' | regex_escape", "\\^\\$\\.\\|\\?\\*\\+\\(\\)\\[\\]\\{\\}\\&\\~\\#"],
  [
    "['ab' | regex_search('(?P<x>a)(c)?', '\\g<x>', '\\2'), 'aaa' | regex_replace('a', 'b', count=2)]",
    "[['a', None], 'bba']",
  ],
  [
    "['svn+ssh://h/a?b?c#d#e' | urlsplit('scheme'), '/a?b?c#d#e' | urlsplit('fragment')]",
    "['svn+ssh', 'd#e']",
  ],
  [
    "[dict({'a': 1}, a=2), namespace({'a': 1}, a=2).a, {'a': 1} | combine(none, {'a': 2}, {'a': 3})]",
    "[{'a': 2}, 2, {'a': 3}]",
  ],
  ["[{'n': 2, 'v': 1}] | lists_mergeby([{'n': 2, 'v': 2}, {'n': 1}], 'n')", "[{'n': 1}, {'n': 2, 'v': 2}]"],
  [
    "[('%ce' % 64257 ~ '%c' % 769) | unicode_normalize | length, ('%c' % 64257) | unicode_normalize('NFKC')]",
    "[2, 'fi']",
  ],
  [
    "[lookup('file', 'gone', errors='warn'), lookup('vars', 'gone', default=none), query('varnames', 'l$', '^n')]",
    "[None, None, ['nl', 'nl']]",
  ],
  [
    "['192.0.0.255', '192.0.1.0', '198.19.255.1', '198.20.0.0', '239.255.0.1', 'feff::1', '100.127.0.1', '100.128.0.1', '10.255.0.1', '192.169.0.1'] | ipaddr('private')",
    "['192.0.0.255', '198.19.255.1', '239.255.0.1', 'feff::1', '100.127.0.1', '10.255.0.1']",
  ],
  [
    "[['127.255.0.1', '::2'] | ipaddr('lo'), ['239.0.0.1', '240.0.0.1'] | ipaddr('multicast'), 'FE80::A' | ipaddr]",
    "[['127.255.0.1'], ['239.0.0.1'], 'fe80::a']",
  ],
  [
    "['0a-2b-3c-00-5e-6f' | hwaddr('win'), '0a2b.3c00.5e6f' | hwaddr('psql'), '0a2b3c:005e6f' | hwaddr('postgresql')]",
    "['0A-2B-3C-00-5E-6F', '0a2b3c:005e6f', '0a2b3c:005e6f']",
  ],
  ["'03/04/26  5 UTC' | to_datetime('%D%e %Z') | string | truncate(7, true, '', 0)", "2026-03"],
  ["('%n%t' | strftime(0)) == '%c%c' % (10, 9)", "True"],
])("the expression %s renders as %j", (expression, prints) => expect(printed(expression)).toBe(prints));

test.each([
  ["ip", "10.1.2.3"],
  ["host/prefix hostnet gateway gw router", "10.1.2.3/16"],
  ["wildcard", "0.0.255.255"],
  ["network_id", "10.1.0.0"],
  ["bool", "True"],
])("for 10.1.2.3/16, the ipaddr queries %s give %s", (queries, prints) => {
  for (const query of queries.split(" ")) expect(printed(`'10.1.2.3/16' | ipaddr('${query}')`)).toBe(prints);
});

test("strftime uses English month and day names", () => {
  const names = (form: string, count: number, days: number) =>
    Array.from({ length: count }, (_, at) =>
      printed(`'${form}' | strftime(${at * days * 86_400}, true)`),
    ).join(" ");
  expect([names("%B", 12, 31), names("%A", 7, 1)]).toEqual([
    "January February March April May June July August September October November December",
    "Thursday Friday Saturday Sunday Monday Tuesday Wednesday",
  ]);
});

test("randomness and environment variables come from the render context", () => {
  const more = { random: () => 0.51, env: { AB: "1", CD: "2" } };
  const made = [
    "[10 | random, 'abc' | random]",
    "('a' | password_hash('md5_crypt', rounds=none)).split('$')[2]",
    "('a' | password_hash('md5', salt_size=3)).split('$')[2]",
    "('$AB/$' ~ '{CD}/$AB/$GONE') | expandvars",
  ].map((expression) => printed(expression, more));
  expect(made).toEqual(["[5, 'b']", "gggggggg", "ggg", "1/2/1/$GONE"]);
});

test.each([
  [
    "'a' | password_hash('ldap_md5_crypt', 's', rounds=2)",
    "password_hash",
    ["a", "ldap_md5_crypt", "s"],
    { rounds: 2 },
  ],
  ["'a' | to_nice_yaml(3, default_style='|')", "to_nice_yaml", ["a", 3], { default_style: "|" }],
  ["'a' | b64encode('cp1251')", "b64encode", ["a", "cp1251"], {}],
])("%s is delegated to Ansible's own filter", (expression, name, args, options) => {
  const call = vi.fn((_call: PluginCall) => ({ json: '"theirs"' }));
  const none = { hasOwn: () => false, rolesWithVariables: () => [], variables: () => undefined };
  expect(printed(expression, { plugins: { ...none, mayHave: () => true, call } })).toBe("theirs");
  expect(call.mock.calls).toMatchObject([
    [{ kind: "filter", name: `ansible.builtin.${name}`, args, options }],
  ]);
});

test("to_yaml honors the version and line_break options", () => {
  expect(printed("{'a': [1]} | to_yaml(version=(1, 1), line_break='%c%c' % (13, 10)) | to_json")).toBe(
    JSON.stringify("%YAML 1.1\r\n---\r\na: [1]\r\n"),
  );
});

test("a vault value stays encrypted in any YAML style and is never passed to Ansible's filter", () => {
  const none = { hasOwn: () => false, rolesWithVariables: () => [], variables: () => undefined };
  const plugins = { ...none, mayHave: () => true, call: () => ({ json: '"theirs"' }) };
  const expression = "{'k': 'a' | vault('pw', wrap_object=true)} | to_nice_yaml(default_style='|')";
  expect(printed(expression, { plugins })).toMatch(/^k: !vault \|\n +\$ANSIBLE_VAULT/);
});
