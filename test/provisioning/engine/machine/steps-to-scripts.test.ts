import { expect, test } from "vitest";
import { limits } from "../../../../src/provisioning/engine/api/run-limits.ts";
import {
  compileGroup,
  type PathStateLookup,
  segmentsOf,
} from "../../../../src/provisioning/engine/machine/steps-to-scripts.ts";
import { limits as hostLimits } from "../../../../src/provisioning/host-scripts/limits.ts";
import type { Step } from "../../../../src/provisioning/host-scripts/step.ts";

const write = (path: string, size = 1, rest: object = {}): Step => ({
  do: "write",
  why: "write",
  path,
  from: { bytes: new Uint8Array(size) },
  ...rest,
});
const run: Step = { do: "run", why: "run", argv: ["true"] };
const fetch: Step = { do: "fetch", why: "fetch", path: "/a", to: "/b" };
const new_: PathStateLookup = () => "nothing";

/** "0 1 | 2": the first two steps share a script; "//" ends a message. */
const grouped = (steps: readonly Step[], found: PathStateLookup): string =>
  segmentsOf(steps, found)
    .map((segment) =>
      segment.kind === "special"
        ? segment.step.do
        : segment.groups.map(({ positions }) => positions.join(" ")).join(" | "),
    )
    .join(" // ");

test.each<[string, readonly Step[], PathStateLookup, string]>([
  ["new files in one directory share a script", [write("/d/a"), write("/d/b"), write("/d/c")], new_, "0 1 2"],
  [
    "files with different modes get separate scripts",
    [write("/d/a"), write("/d/b", 1, { mode: "0600" }), write("/d/c")],
    new_,
    "0 2 | 1",
  ],
  [
    "a path that was not queried gets its own script",
    [write("/d/a"), write("/d/b")],
    () => undefined,
    "0 | 1",
  ],
  [
    "files after a command are not grouped with earlier files",
    [write("/d/a"), run, write("/d/b")],
    new_,
    "0 | 1 | 2",
  ],
  [
    "a file copied on the host gets its own script",
    [write("/d/a"), write("/d/b", 1, { from: { hostFile: "/c", sizeBytes: 1 } })],
    new_,
    "0 | 1",
  ],
  [
    "a file at the inline size limit shares a script",
    [write("/d/a", 0), write("/d/b", hostLimits.inlineBytes)],
    new_,
    "0 1",
  ],
  [
    "a large file gets its own script",
    [write("/d/a"), write("/d/b", hostLimits.inlineBytes + 1)],
    new_,
    "0 | 1",
  ],
  [
    "small files are grouped until the message is full",
    [..."abcdefghi"].map((name) => write(`/d/${name}`, 131_072)),
    new_,
    "0 1 | 2 3 | 4 5 | 6 7 // 0",
  ],
  ["a fetch ends the message", [write("/d/a"), fetch, write("/d/b")], new_, "0 // fetch // 0"],
  [
    "a message is split at its size limit",
    [{ ...run, stdin: new Uint8Array(limits.segmentBytes) }, run, { ...run, stdin: new Uint8Array(1) }],
    new_,
    "0 | 1 // 0",
  ],
])(
  "a task's commands and file writes are grouped, in order, into the shell scripts sent to the host (%s)",
  (_what, steps, found, groups) => {
    expect(grouped(steps, found)).toBe(groups);
  },
);

test("a small controller file is inlined in the script, and a large one is streamed", () => {
  const isStreamed = (sizeBytes: number) => {
    const from = { file: import.meta.filename, sha256: "0".repeat(64), sizeBytes };
    const [segment] = segmentsOf([write("/d/a", 1, { from })], new_);
    const groups = segment?.kind === "framed" ? segment.groups.map(compileGroup) : [];
    return groups.map(({ stream }) => stream !== undefined);
  };
  expect([isStreamed(1), isStreamed(10_000_000)]).toEqual([[false], [true]]);
});
