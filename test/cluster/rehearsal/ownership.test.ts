/** Network labels identify a rehearsal's owner. Only abandoned hosts may be removed automatically. */
import { createHash } from "node:crypto";
import { expect, test, vi } from "vitest";
import { packageRoot } from "../../../src/base/package-root.ts";
import { ProgramFailed, runProgram } from "../../../src/base/process/run-program.ts";
import {
  defaultRehearsalName,
  describeOwner,
  findRehearsals,
  labelsOf,
  nameInUseError,
  rehearsalLabel,
} from "../../../src/cluster/rehearsal/ownership.ts";
import { createNetwork } from "../../../src/cluster/rehearsal/rehearsal-network.ts";

vi.mock("../../../src/base/process/run-program.ts");

test.each([
  [false, {}, "running"],
  [true, {}, "running"],
  [true, { process: "1 gone" }, "kept"],
  [false, { process: "1 gone" }, "left"],
  [false, { "process-space": "another container's" }, "kept"],
])(
  "a rehearsal's state depends on --keep and on whether its creating process is alive (--keep: %s; changed labels: %j; state: %s)",
  async (keep, changed, state) => {
    const more = Object.entries(changed).map(([name, value]) => [`${rehearsalLabel}.${name}`, value]);
    const labels = { ...(await labelsOf("r", keep)), ...Object.fromEntries(more) };
    vi.mocked(runProgram)
      .mockResolvedValueOnce("net\n")
      .mockResolvedValueOnce(`${JSON.stringify(labels)}\n`);
    const found = await findRehearsals();
    expect(found).toMatchObject([{ id: "r", state, pid: "process" in changed ? "1" : String(process.pid) }]);
    expect(found.map(describeOwner)).toEqual(["this clone"]);
  },
);

test("findRehearsals runs no docker inspect if there are no rehearsal networks", async () => {
  const run = vi.mocked(runProgram).mockReset().mockResolvedValue("");
  expect([await findRehearsals(), run.mock.calls.length]).toEqual([[], 1]);
});

test("each clone of the repository has its own default rehearsal name, and the name-in-use error names the action and the rehearsal", () => {
  expect(defaultRehearsalName()).toBe(
    `rehearsal-${createHash("sha256").update(packageRoot).digest("hex").slice(0, 6)}`,
  );
  expect(
    nameInUseError("remove", { id: "ci", clone: packageRoot, state: "running", pid: "7" }),
  ).toMatchObject({
    action: 'remove the hosts of the rehearsal "ci"',
    state: "a rehearsal of that name is running (process 7, of this clone)",
    fix: "wait for that rehearsal to finish, or stop it",
  });
});

test("a network gets every label, and running out of address ranges is a clear error", async () => {
  const run = vi.mocked(runProgram).mockReset().mockResolvedValue("");
  await createNetwork("n", { a: "1", b: "2" });
  expect(run.mock.calls[0]?.[1].slice(4)).toEqual(["--label", "a=1", "--label", "b=2", "n"]);
  run.mockRejectedValue(Object.assign(new ProgramFailed([], "", ""), { output: "Overlaps" }));
  await expect(createNetwork("n", {})).rejects.toThrow(
    "all candidate private address ranges are in use on this machine",
  );
});

test("findRehearsals inspects all rehearsals' Docker networks in one call, and reports one of unknown origin as another git clone's", async () => {
  const run = vi.mocked(runProgram).mockReset().mockResolvedValueOnce("n1\nn2\n");
  run.mockResolvedValueOnce('{"provision.rehearsal": "a"}\n{"provision.rehearsal": "b"}\n');
  expect(await findRehearsals()).toEqual(
    ["a", "b"].map((id) => ({ id, clone: "another clone", state: "kept", pid: "" })),
  );
  expect(run.mock.calls).toEqual([
    ["docker", ["network", "ls", "--quiet", "--filter", "label=provision.rehearsal"]],
    ["docker", ["network", "inspect", "--format", "{{json .Labels}}", "n1", "n2"]],
  ]);
});
