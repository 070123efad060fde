import { expect, test } from "vitest";
import {
  ChangedPaths,
  changesContentOnly,
} from "../../../src/provisioning/engine/task/paths-changed-in-bulk.ts";
import type { Answer, PathStat, Question } from "../../../src/provisioning/host/question.ts";
import type { Step } from "../../../src/provisioning/host/step.ts";

type Existing = Extract<PathStat, { exists: true }>;
const stat = { exists: true, type: "file", nlink: 1, size: 3 } as Existing;
const question = { of: "path", path: "/etc/x", want: ["stat"] } satisfies Question;
const answerWith = (more: Partial<Existing>): Answer => ({
  of: "path",
  value: { stat: { ...stat, ...more } },
});

test.each<[string, Partial<Existing>, boolean]>([
  ["a file", {}, true],
  ["a file that has a second name", { nlink: 2 }, false],
  ["a link", { type: "link" }, false],
])("after a change elsewhere the answer of %s: still known: %s", (_what, more, isKnown) => {
  const changed = new ChangedPaths();
  expect(changed.add([{ do: "write", path: "/srv/y" } as Parameters<ChangedPaths["add"]>[0][number]])).toBe(
    true,
  );
  const answer = answerWith(more);
  expect(changed.foresee(question, answer, [question])).toBe(isKnown ? answer : undefined);
});

test("a written file is known no more, but by its content", () => {
  const changed = new ChangedPaths();
  changed.add([{ do: "write", path: "/etc/x" } as Parameters<ChangedPaths["add"]>[0][number]]);
  expect(changed.foresee(question, answerWith({}), [question])).toBeUndefined();
  changed.addContent("/etc/x", Buffer.from("12345"));
  expect(changed.foresee(question, answerWith({}), [question])).toMatchObject({
    value: { stat: { size: 5 } },
  });
});

const write = (path: string, more: object = {}) => ({ do: "write", path, ...more }) as Step;

test.each<[object, boolean]>([
  [{}, true],
  [{ owner: "ann", group: "staff", mode: "0640" }, true],
  [{ owner: "1000", group: "50", backup: false }, true],
  [{ owner: "bob" }, false],
  [{ group: "1000" }, false],
  [{ mode: "0644" }, false],
  [{ validate: "true %s" }, false],
  [{ backup: true }, false],
  [{ do: "run" }, false],
])("a write with %j changes nothing but the content: %s", (more, isSo) => {
  const file = { ...stat, owner: "ann", uid: 1000, group: "staff", gid: 50, mode: 0o640 };
  expect(changesContentOnly(write("/x", more), file)).toBe(isSo);
  expect(changesContentOnly(write("/x", more), { ...file, type: "link" })).toBe(false);
});

test.each<[Step, boolean]>([
  [{ do: "run", why: "", argv: [], touches: ["/a/b"] }, true],
  [{ do: "run", why: "", argv: [] }, false],
  [write("/a/../b"), false],
  [write("a"), false],
])("what %j changes can be told: %s", (step, isSo) => {
  expect(new ChangedPaths().add([step])).toBe(isSo);
});

test.each<[string, Partial<Existing>, Question["of"][], object, boolean]>([
  ["on the way to a file", { type: "directory" }, ["path"], {}, true],
  ["for its own sake", { type: "directory" }, [], {}, false],
  ["for more than its stat", { type: "directory" }, ["path"], { want: ["stat", "hash"] }, false],
  ["that was a file", {}, ["path"], {}, false],
])("the folder of a new file, asked %s, is still known: %s", (_, found, others, more, isKnown) => {
  const changed = new ChangedPaths();
  changed.add([write("/etc/x/new")]);
  const asked = { ...question, ...more };
  const all = [asked, ...others.map(() => ({ ...question, path: "/etc/x/other" }))];
  expect(changed.foresee(asked, answerWith(found), all) !== undefined).toBe(isKnown);
});

test("what was only looked at through links must be no link, and the folders looked into are guarded", () => {
  const changed = new ChangedPaths();
  const asked = (path: string, follow: boolean) => ({ ...question, path, follow });
  changed.note([
    asked("/a/b/1", true),
    asked("/c/2", true),
    asked("/c/2", false),
    { of: "unit", name: "u" } as Question,
  ]);
  expect(changed.guarded()).toEqual({ folders: ["/a/b", "/c"], noLinks: ["/a/b/1"] });
});
