/** Cases in which a module that writes or removes files must do nothing. */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { planModule, summarizeModule } from "../run-module.ts";

const line = { path: "/x", line: "a" };
const copy = { dest: "/x", content: "a" };
const parents = { "path /": { type: "directory" } };

test.each<[string, JsonObject, JsonObject, string]>([
  ["lineinfile", line, { denied: true }, "not readable by this user"],
  ["lineinfile", line, { contentTooLarge: true }, "too large to be edited"],
  ["lineinfile", line, { content: "", distrust: "a stranger's link" }, "a stranger's link"],
  ["lineinfile", line, { type: "fifo" }, "not a file but a fifo"],
  ["copy", copy, { denied: true }, "not readable by this user"],
  ["copy", copy, { denied: true, distrust: "a stranger's link" }, "a stranger's link"],
  ["copy", { ...copy, validate: "check '%s" }, {}, "cannot read validate"],
  ["file", { path: "/x", state: "touch" }, { exists: false, denied: true }, "permission denied for"],
  ["lineinfile", { ...line, create: true }, { exists: false, denied: true }, "not readable by this user"],
  ["lineinfile", { ...line, state: "absent" }, { denied: true }, "not readable by this user"],
  ["file", { path: "/x/", state: "touch" }, {}, "can only be a directory"],
  ["file", { path: "/x/", state: "file", mode: "0600" }, {}, "can only be a directory"],
])(
  "%s with %j fails and changes nothing if the path is unreadable or of the wrong type (path: %j)",
  async (name, args, found, why) => {
    expect(await summarizeModule(name, args, { ...parents, "path /x": found })).toMatchObject({
      steps: [],
      fail: expect.stringContaining(why),
    });
  },
);

test.each([
  [{ contentTooLarge: true }, true],
  [{ denied: true }, undefined],
  [{ contentTooLarge: true, distrust: "a stranger's link" }, undefined],
])(
  "lineinfile falls back to Ansible for a file that is too large, but not for a denied or untrusted one (file: %j, falls back: %s)",
  async (found, isLeft) => {
    expect((await planModule("lineinfile", line, { "path /x": found })).plan.isForAnsible).toBe(isLeft);
  },
);

test.each([
  ["/x/", "file", 0],
  ["/x/", "directory", 1],
  ["/x", "file", 1],
])(
  "removing a path with a trailing slash acts only on a directory (path: %s, type: %s, steps: %d)",
  async (path, type, count) => {
    const { steps, fail } = await summarizeModule("file", { path, state: "absent" }, { "path /x": { type } });
    expect([steps.length, fail]).toEqual([count, undefined]);
  },
);

test.each([
  ["file", { path: "/x" }],
  ["lineinfile", line],
])("%s treats a path in an inaccessible directory as absent, with a warning", async (name, args) => {
  const host = { "path /x": { exists: false, denied: true } };
  const { plan, result } = await planModule(name, { ...args, state: "absent" }, host);
  expect([plan.steps, plan.fail]).toEqual([[], undefined]);
  expect(result()).toMatchObject({ warnings: [expect.stringContaining("may still exist")] });
});

test("fragments that cannot be read are never assembled into an empty file", async () => {
  const answers = { "script 0": { code: 1, stderr: "Permission denied\n" } };
  expect(await summarizeModule("assemble", { src: "/parts", dest: "/x" }, answers)).toMatchObject({
    steps: [],
    fail: "Permission denied",
  });
});

test.each<[JsonObject, JsonObject, string[]]>([
  [{}, {}, ["write /x"]],
  [{ backup: true }, {}, []],
  [{}, { distrust: "a stranger's link" }, []],
  [{}, { exists: false }, []],
])(
  "copy as a non-root user replaces an unreadable file only if that is safe (arguments: %j, file: %j, steps: %j)",
  async (more, found, whys) => {
    const answers = { ...parents, "path /x": { denied: true, ...found } };
    expect((await planModule("copy", { ...copy, ...more }, answers, { facts: { uid: 1000 } })).whys).toEqual(
      whys,
    );
  },
);
