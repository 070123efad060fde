/** Lookups and tests that read the controller's own files, by each of their settings. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import type { RenderContext } from "../../../src/provisioning/vars/render-context.ts";
import { contextOf, renderText, span } from "./contexts.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-lookups-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
mkdirSync(join(folder, "files"));
write("files/motd", "  welcome\n\n");
write("other", "x");
write("list.j2", "[1, {{ 1 + 1 }}]");
write("vars.j2", "{{ own }} {{ template_path | basename }}");
write("keys.j2", "{{ names[80] }} {{ pair }}");
write("table.csv", "a\t1\t2\nb\t3\n");
write("comma.csv", "a,1\n");
write(
  "a.ini",
  "port = 1\n[web]\n# port = 2\nPort = 3\nname: x y \n[global]\nport = 4\nhost1 = a\nhost2 = b\n",
);
write("defaults.ini", "[DEFAULT]\nport = 1\nroot = /srv\n[web]\nport = 2\n");
symlinkSync(join(folder, "other"), join(folder, "link"));
symlinkSync(join(folder, "nowhere"), join(folder, "dangling"));

const at = (expression: string, more: Partial<RenderContext> = {}): string => {
  const context = contextOf({ data: { d: folder } }, { searchPath: [folder], env: { A: "1" }, ...more });
  return String(renderText(`<{{ ${expression} }}>`, span, context)).slice(1, -1);
};

describe("lookups", () => {
  test.each([
    ["lookup('file', 'motd')", "  welcome"],
    ["lookup('file', 'motd', rstrip=false)", "  welcome\n\n"],
    ["lookup('file', 'motd', lstrip=true)", "welcome"],
    ["lookup('template', 'list.j2') | length", "2"],
    ["lookup('template', 'list.j2', convert_data=false) is string", "True"],
    ["lookup('template', 'vars.j2', template_vars={'own': 1})", "1 vars.j2"],
    ["lookup('template', 'keys.j2', template_vars={'names': {80: 'http'}, 'pair': (1, 2)})", "http (1, 2)"],
    ["lookup('env', 'A') ~ lookup('env', 'B') ~ lookup('env', 'B', default='c')", "1c"],
    ["query('fileglob', '*') | map('basename') | list", "['motd']"],
    ["query('fileglob', d ~ '/*.csv') | length", "2"],
    ["lookup('first_found', ['gone', 'other', 'link']) | basename", "other"],
    ["lookup('first_found', 'gone', 'motd') | basename", "motd"],
    ["lookup('first_found', ['motd'], paths=[d ~ '/files']) | basename", "motd"],
    ["lookup('first_found', {'files': 'gone,motd', 'paths': d ~ '/files'}) | basename", "motd"],
    ["query('first_found', {'files': ['gone'], 'skip': true})", "[]"],
    ["query('first_found', ['gone'], errors='ignore')", "[]"],
    ["lookup('csvfile', 'a', file='table.csv') ~ lookup('csvfile', 'a', file='table.csv', col=2)", "12"],
    ["lookup('csvfile', 'a file=comma.csv delimiter=,')", "1"],
    ["lookup('csvfile', 'z', file='table.csv', default='none')", "none"],
    ["lookup('ini', 'port', file='a.ini')", "4"],
    ["lookup('ini', 'port section=web file=a.ini')", "3"],
    ["lookup('ini', 'port', section='web', file='a.ini', case_sensitive=true, default='none')", "none"],
    ["lookup('ini', 'name', section='web', file='a.ini')", "x y"],
    ["lookup('ini', 'port', type='properties', file='a.ini')", "1"],
    ["query('ini', 'port', 'root', section='web', file='defaults.ini')", "['2', '/srv']"],
    ["query('ini', 'host.', file='a.ini', re=true)", "['a', 'b']"],
  ])("%s", (expression, prints) => {
    expect(at(expression)).toBe(prints);
  });

  test("variables that many template files use are rendered once, but for what each file is told", () => {
    write("big.j2", "{{ big[own] }}{{ mine }}");
    const big = "{{ range(9000) | map('string') | list }}";
    const context = contextOf(
      { templates: { big, half: "{{ own }}", mine: "<{{ half }}>" } },
      { searchPath: [folder] },
    );
    const text =
      "{% for i in range(300) %}{{ lookup('template', 'big.j2', template_vars={'own': i}) }}{% endfor %}";
    const each = Array.from({ length: 300 }, (_, n) => `${n}<${n}>`);
    expect(renderText(text, span, context)).toBe(each.join(""));
  });

  test.each([
    ["lookup('file', 'gone')", 'there is no file "gone"'],
    ["lookup('file', d)", "is no file"],
    ["lookup('first_found', ['gone', 'away'])", "none of these files is there: gone, away"],
    ["lookup('csvfile', 'b', file='table.csv', col=2)", 'the row "b" has no column 2'],
    ["lookup('csvfile', 'b', file='table.csv', delimiter=',,')", "one character"],
    ["lookup('pipe', 'echo no >&2; exit 3')", "ended with 3: no"],
    ["lookup('password', '/dev/null encrypt=des_crypt')", "knows sha512_crypt, sha256_crypt"],
  ])("%s is refused", (expression, said) => {
    expect(() => at(expression)).toThrow(said);
  });
});

describe("a password", () => {
  test("is made once, of the characters that are wanted, and kept for its owner alone", () => {
    const made = at("lookup('password', 'kept/one length=30 chars=digits,,,x')");
    expect(made).toMatch(/^[\d,x]{30}$/);
    expect(at("lookup('password', 'kept/one length=5')")).toBe(made);
    expect(readFileSync(join(folder, "kept/one"), "utf8")).toBe(`${made}\n`);
    expect(statSync(join(folder, "kept/one")).mode & 0o777).toBe(0o600);
  });

  test("is kept nowhere where nothing may be done, nor in /dev/null", () => {
    at("lookup('password', 'kept/two')", { allowCommands: false });
    expect(() => statSync(join(folder, "kept/two"))).toThrow("ENOENT");
    const [one, other] = [1, 2].map(() => at("lookup('password', '/dev/null')"));
    expect(one).toHaveLength(20);
    expect(one).not.toBe(other);
    expect(at("lookup('password', '/dev/null', seed=1) == lookup('password', '/dev/null', seed=1)")).toBe(
      "True",
    );
  });
});

describe("tests of files", () => {
  const tests = ["exists", "link_exists", "file", "directory", "link", "mount"];
  test.each([
    ["other", ["exists", "link_exists", "file"]],
    ["files", ["exists", "link_exists", "directory"]],
    ["link", ["exists", "link_exists", "file", "link"]],
    ["dangling", ["link_exists", "link"]],
    ["gone", []],
  ])("%s is %j", (name, holding) => {
    expect(tests.filter((one) => at(`(d ~ '/${name}') is ${one}`) === "True")).toEqual(holding);
  });

  test("a mount is another device than what is above it, or the root", () => {
    expect(at("'/' is mount ~ '/proc' is mount")).toBe("TrueTrue");
  });

  test("one file may have two names", () => {
    expect(at("(d ~ '/link') is same_file(d ~ '/other') ~ (d ~ '/files') is same_file(d ~ '/other')")).toBe(
      "TrueFalse",
    );
    expect(() => at("d is same_file(d ~ '/gone')")).toThrow("same_file finds no");
  });
});
