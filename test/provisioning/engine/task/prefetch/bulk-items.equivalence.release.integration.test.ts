import {
  chmodSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import fc, { sampleTimeLimit } from "../../../../support/property.ts";
import { createTemporaryDirectory, outcomes, runPlaybookText } from "../../../../support/run-playbook.ts";
import { isSoak } from "../../../../support/soak.ts";

const { constantFrom: oneOf } = fc;
const names = ["x", "y", "z", "d/x", "d/y", "l", "l/x", "d", "e", "e/x"];

/** The files, hard links, directories and symlinks that exist before the loop. */
const entry = fc.record({
  name: oneOf(...names),
  what: oneOf("file", "file", "folder", "link", "hard"),
  to: oneOf("x", "y", "d", "nowhere", "../d", "e"),
  content: oneOf("", "one\n", "x\ny\none\n", "x"),
  mode: oneOf(0o600, 0o644, 0o755),
});
type Entry = typeof entry extends fc.Arbitrary<infer T> ? T : never;

const path = oneOf("{{ d }}/{{ item }}", "{{ d }}/{{ item }}", "{{ d }}/x", "{{ d }}/d/{{ item }}");
const mode = oneOf(undefined, "0600", "0644", "u+x");
const call: fc.Arbitrary<Record<string, unknown>> = fc.oneof(
  fc.record({
    copy: fc.record({
      content: oneOf("{{ item }}", "one\n", ""),
      dest: path,
      mode,
      force: oneOf(true, true, false),
    }),
  }),
  fc.record({ file: fc.record({ path, state: oneOf("directory", "touch", "absent", "file"), mode }) }),
  fc.record({
    file: fc.record({
      path,
      state: oneOf("link", "hard"),
      src: oneOf("x", "{{ d }}/d", "{{ d }}/{{ item }}"),
      force: fc.boolean(),
    }),
  }),
  fc.record({
    lineinfile: fc.record({
      path,
      line: oneOf("{{ item }}", "one"),
      regexp: oneOf("^[xy]", "^o", "{{ item }}$"),
      state: oneOf("present", "present", "absent"),
      create: fc.boolean(),
      mode,
    }),
  }),
  fc.record({ blockinfile: fc.record({ path, block: oneOf("{{ item }}", "one"), create: fc.boolean() }) }),
  fc.record({ replace: fc.record({ path, regexp: oneOf("o", "x$"), replace: oneOf("{{ item }}", "0") }) }),
);
const cases = fc.record({
  before: fc.array(entry, { maxLength: 8 }),
  call,
  loop: fc.array(oneOf(...names, "n/n"), { minLength: 2, maxLength: 8 }),
});
type Case = typeof cases extends fc.Arbitrary<infer T> ? T : never;

function make(dir: string, { name, what, to, content, mode: bits }: Entry): void {
  const at = join(dir, name);
  try {
    mkdirSync(dirname(at), { recursive: true });
    if (what === "folder") mkdirSync(at, { recursive: true });
    else if (what === "link") symlinkSync(to, at);
    else if (what === "hard") linkSync(join(dir, to), at);
    else {
      writeFileSync(at, content);
      chmodSync(at, bits);
    }
  } catch {
    // An entry that conflicts with another one does so in both runs.
  }
}

function tree(dir: string, prefix = ""): string[] {
  return readdirSync(join(dir, prefix))
    .sort()
    .flatMap((name) => {
      const at = join(prefix, name);
      const stat = lstatSync(join(dir, at));
      if (stat.isSymbolicLink()) return [`${at} -> ${readlinkSync(join(dir, at)).replace(dir, "")}`];
      const shown = `${at} ${(stat.mode & 0o7777).toString(8)} ${stat.isFile() ? stat.nlink : ""}`;
      return stat.isDirectory()
        ? [`${shown}/`, ...tree(dir, at)]
        : [`${shown} ${readFileSync(join(dir, at), "utf8")}`];
    });
}

async function outcomeOf({ before, call: fields, loop }: Case, askAhead: boolean): Promise<unknown> {
  // Keeps symlinks to "../d" inside this run's directory.
  const outer = createTemporaryDirectory();
  const dir = join(outer, "in");
  mkdirSync(dir);
  try {
    for (const each of before) make(dir, each);
    const task = JSON.stringify({ name: "loop", ...fields, loop, register: "r", ignore_errors: true });
    const ran = await runPlaybookText({
      playbook: `- hosts: all\n  gather_facts: false\n  tasks:\n    - ${task}\n    - debug: {var: r.results}\n`,
      extraVars: [`d=${dir}`],
      request: { askAhead },
    });
    const told = ran.events.flatMap((event) =>
      event.type === "task-host" && event.item !== undefined ? [event.failure?.message ?? ""] : [],
    );
    const shown = ran.events.flatMap((event) => (event.type === "show" ? [event.text] : []));
    const all = JSON.stringify({ outcomes: outcomes(ran), told, shown, tree: tree(dir) }).replaceAll(
      dir,
      "D",
    );
    return JSON.parse(all);
  } finally {
    rmSync(outer, { recursive: true, force: true });
  }
}

/** Past counterexamples: the results registered by items of one message, and a symlink to itself. */
const regressions: readonly Case[] = [
  {
    before: [],
    call: { file: { path: "{{ d }}/{{ item }}", state: "directory", mode: undefined } },
    loop: ["x", "z"],
  },
  {
    before: [{ name: "x", what: "file", to: "x", content: "", mode: 0o600 }],
    call: { file: { path: "{{ d }}/{{ item }}", state: "link", src: "x", force: true } },
    loop: ["d", "x", "x"],
  },
];

const timeLimitMs = Number(process.env["LOOPS_MS"] ?? (isSoak ? 600_000 : 10_000));

test("a batched loop gives the same result as running its items one by one", {
  timeout: timeLimitMs * 4,
}, async () => {
  let runs = 0;
  const endIfLate = sampleTimeLimit(timeLimitMs);
  await fc.assert(
    fc.property(cases, async (each) => {
      endIfLate();
      runs++;
      expect(await outcomeOf(each, true)).toEqual(await outcomeOf(each, false));
    }),
    {
      examples: regressions.map((each) => [each]),
      numRuns: 100_000,
    },
  );
  console.log(`${runs} loops`);
});
