/** Which arguments filters and tests take, and what they say of those that they cannot use. */
import { expect, test, vi } from "vitest";
import type { PluginCall } from "../../../src/provisioning/vars/plugins.ts";
import type { RenderContext } from "../../../src/provisioning/vars/render-context.ts";
import { refusalOf } from "../written-files.ts";
import { contextOf, renderText, span } from "./contexts.ts";

const printed = (expression: string, more: Partial<RenderContext> = {}): string =>
  String(renderText(`<{{ ${expression} }}>`, span, contextOf({ data: { nl: "\n" } }, more))).slice(1, -1);
const refusal = (expression: string) => refusalOf(() => printed(expression));

/** As Ansible and Jinja name them, in their order; one with "!" must be given. */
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
)("x %s", (line) => {
  const [sign, name, ...names] = line.split(" ");
  const takes = names.join(", ").replaceAll("!", "");
  expect(refusal(`[] ${sign} ${name}(odd=1)`).state).toBe(
    `"${name}" has no argument "odd": it takes ${takes}`,
  );
  for (const [at, wanted] of names.entries())
    if (wanted.endsWith("!"))
      expect(refusal(`[] ${sign} ${name}(${"1,".repeat(at)})`).state).toBe(
        `"${name}" wants an argument "${wanted.slice(0, -1)}"`,
      );
});

test.each([
  ["'10.0.0.0/8' | network_in_network", 'wants an argument "test"'],
  ["'10.0.0.0/8' | network_in_usable", 'wants an argument "test"'],
  ["'10.0.0.0/8' | network_in_usable('x')", 'wants an address or a network, and not "x"'],
  ["'10.0.0.0/16' | ipsubnet(8)", "a /16 network has no subnets of the size /8"],
  ["'10.0.0.0/16' | ipsubnet('11.0.0.0/8')", "10.0.0.0/16 is not in the network 11.0.0.0/8"],
  ["[{'a': 1}] | rekey_on_member('b')", "Key 'b' was not found in an item"],
  ["[{'a': 1}, {'a': 1}] | groupby_as_dict('a')", "entries have attribute value 1"],
  ["[{'a': {'b': 1}}] | subelements('a.b')", "the key b should point to a list, not to an int"],
  ["[{'key': 1}] | items2dict", "to contain the keys 'key' and 'value'"],
  ["[{'value': 1}] | items2dict", "to contain the keys 'key' and 'value'"],
  ["['ab'] | items2dict(0, 1)", "and a str is in it"],
  ["'1K!' | human_to_bytes", "is no size in bytes"],
  ["'10.0.0.1' | ipmath('1.5')", "ipmath wants a whole number"],
  ["'ab' | regex_search('(a)', '\\g<>')", "Unknown argument"],
  ["['ab'] | dict", "dict wants pairs"],
  ["[1] | map(1)", "the name of a filter is wanted"],
  ["1 | json_query(1)", "a JMESPath expression is wanted"],
  ["1 | split", "text for split is wanted"],
  ["'x' | human_readable", "human_readable() failed on bad input"],
  ["1 | human_readable(unit='q')", 'knows no unit "Q"'],
  ["'%Y' | strftime('x')", "Invalid value for epoch value"],
  ["'a' | unicode_normalize('XNFC')", 'not "XNFC"'],
  ["'a' | regex_search(1)", "a regular expression is wanted"],
  ["'a' | regex_search('(a)', 'x\\1')", "Unknown argument"],
  ["'a' | regex_search('(a)', '\\1x')", "Unknown argument"],
  ["'a' | regex_search('(a)', '\\\\1')", "named with one backslash"],
  ["'aab' | regex_replace('a', 'b', mandatory_count=3)", "replaced 2 times, and 3 are wanted"],
  ["('a' * 9) | regex_replace('a', 'b' * 1000000) | length", "8388608"],
  ["(nl * 9) | indent('b' * 1000000) | length", "8388608"],
  ["range(9) | join('b' * 1000000) | length", "8388608"],
  ["query('sequence', 'end=1000001')", "1000000"],
  ["('a: 1' ~ nl ~ 'b: c: d') | from_yaml", "in its line 2"],
  ["'ANg=' | b64decode('utf-16-le')", "the text is no base64"],
  ["gone | from_yaml_all", '"gone" is undefined'],
  ["'a' | password_hash('bcrypt', rounds=15)", "at most 14 rounds"],
  ["'a' | password_hash('bcrypt', rounds=3)", "at least 4 rounds"],
  ["'a' | password_hash('bcrypt', rounds=4, ident='2bb')", 'and not "2bb"'],
  ["'a' | password_hash('bcrypt', rounds=4, ident='12b')", 'and not "12b"'],
  ["'a' | password_hash('md5', '!')", "a salt of md5 has"],
  ["1 | json_query('#12345678901234567890')", 'cannot read "#1234567890123456789" in'],
  ["1 | json_query('a b12345678901234567890')", 'cannot go on with "b1234567890123456789"'],
  ["1 | json_query('(' * 100 ~ '@' ~ ')' * 100)", "nested too deeply"],
  ["1 | json_query('length(&a)')", "length() wants a value, and an expression was given"],
  ["[1] | json_query('map(a, @)')", "map() wants an expression after &"],
  ["[1] | json_query(\"join('', @)\")", "join() wants a string, and a value of type array was given"],
])("%s is refused: %s", (expression, said) => expect(refusal(expression).state).toContain(said));

test("what is misspelt gets the nearest name, and what is mandatory is undefined", () => {
  expect(refusal("1 | json_query('lenght(@)')").fix).toBe('write "length" instead of "lenght"');
  expect(refusal("ln | mandatory")).toMatchObject({
    code: "undefined-variable",
    cause: { missing: { name: "ln" } },
  });
});

// The Ansible that answers for cases/expressions has not got these, or stumbles over them.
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
])("%s is %s", (expression, prints) => expect(printed(expression)).toBe(prints));

test("chance and the environment are those of the run", () => {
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
    "'a' | password_hash('apr_md5_crypt', 's', rounds=2)",
    "password_hash",
    ["a", "apr_md5_crypt", "s"],
    { rounds: 2 },
  ],
  ["'a' | to_nice_yaml(3, default_style='|')", "to_nice_yaml", ["a", 3], { default_style: "|" }],
])("%s is left to Ansible's own filter", (expression, name, args, options) => {
  const call = vi.fn((_call: PluginCall) => ({ json: '"theirs"' }));
  const none = { hasOwn: () => false, rolesWithVariables: () => [], variables: () => undefined };
  expect(printed(expression, { plugins: { ...none, mayHave: () => true, call } })).toBe("theirs");
  expect(call.mock.calls).toMatchObject([
    [{ kind: "filter", name: `ansible.builtin.${name}`, args, options }],
  ]);
});
