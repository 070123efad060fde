/** What a run shows of vault values that have gone through expressions. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runHere } from "../support/run-here.ts";
import { inNewFolders } from "../support/run-playbook.ts";

let dir = "";
inNewFolders((folder) => {
  dir = folder;
});

/** Wherever a piece of them shows, so does QZ. */
const secrets = {
  odd: `QZ1'QZ2"QZ3\\QZ4 +&=/<QZ5äQZ6`,
  token: "QZa1QZb2QZc3QZd4QZe5QZf6QZg7QZh8",
  phrase: Array.from({ length: 30 }, (_, at) => `QZword${at}`).join(" "),
  key: `-----BEGIN-----\n${"QZ1a".repeat(16)}\n${"QZ2b".repeat(16)}\n-----END-----\n`,
  pair: "QZuser123:QZpass456",
};

async function shownOf(tasks: readonly object[], ...options: string[]): Promise<string> {
  const play = { hosts: "all", gather_facts: false, ignore_errors: true, vars_files: ["v.yml"], tasks };
  for (const [name, value] of Object.entries({ "v.yml": secrets, "p.yml": [play], pass: "word" }))
    writeFileSync(join(dir, name), JSON.stringify(value));
  const env = { PATH: process.env["PATH"], XDG_STATE_HOME: dir, ANSIBLE_VAULT_PASSWORD_FILE: "pass" };
  await runHere(dir, ["vault", "encrypt", "v.yml"], env);
  const ran = await runHere(dir, ["run", "-i", "a,", "-c", "local", "p.yml", ...options], env);
  expect(ran).toMatchObject({ code: 0 });
  return ran.text;
}
const say = (expression: string) => ({ debug: { msg: `{{ ${expression} }}` } });
const all = "{'a': odd, 'b': phrase, 'c': key}";

test.each(["-vv", "--json"])("no piece of a secret shows with %s", async (option) => {
  const ofData = "to_json tojson to_nice_json to_yaml to_nice_yaml urlencode string pprint".split(" ");
  const ofText = "quote urlencode e regex_escape lower reverse wordwrap(30) truncate(20) to_yaml".split(" ");
  const text = await shownOf(
    [
      ...ofData.map((filter) => ({ copy: { dest: "out", content: `x{{ ${all} | ${filter} }}` } })),
      ...ofText.flatMap((filter) => [say(`odd | ${filter}`), say(`phrase | ${filter}`)]),
      ...["token[2:20]", "token.swapcase()", "pair.split(':')", "[pair] | map('lower')", "{token: 1}"].map(
        say,
      ),
      ...["token | from_json", "(token ~ ': [*' ~ token) | from_yaml", "key | replace('1', '-')"].map(say),
      { shell: "false {{ odd | quote }}", check_mode: false },
      { command: { argv: ["false", "{{ odd }}"] }, check_mode: false },
      { debug: {}, loop: [{ a: "{{ pair }}", b: "{{ key }}" }, { a: "{{ phrase }}" }] },
      { authorized_key: { user: "root", path: "keys", key: "{{ phrase }}" } },
    ],
    "--diff",
    "--check",
    option,
  );
  expect(text.match(/.{0,40}(?:QZ|ZQ).{0,20}/gi)).toBeNull();
});

test("encodings of a secret are masked, and what stood beside it is not", async () => {
  const text = await shownOf([
    say("('user:' ~ token) | b64encode"),
    say("('https://u:' ~ token ~ '@db.example.com/') | urlsplit('hostname')"),
    say("[{'name': 'annabella', 'word': token}] | map(attribute='name') | join"),
    say("token | ternary('it-is-there', 'no')"),
    say("{'listen': 'everywhere', 'word': phrase} | to_nice_yaml"),
  ]);
  expect(text).not.toContain(btoa(`user:${secrets.token}`).slice(8, 20));
  for (const open of ["db.example.com", "annabella", "it-is-there", "listen: everywhere"])
    expect(text).toContain(open);
});
