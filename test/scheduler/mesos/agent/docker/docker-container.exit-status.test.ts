/** How Docker's report on a container is turned into the task's exit status. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  dockerErrorIn,
  outcomeOfContainer,
} from "../../../../../src/scheduler/mesos/agent/docker/docker-container.ts";
import { parseInspected } from "../../../../../src/scheduler/mesos/agent/docker/docker-engine.ts";
import {
  decodeExitCode,
  readExitStatus,
} from "../../../../../src/scheduler/mesos/agent/process/supervisor.ts";
import { containerJson, neverStarted } from "./inspect-output.ts";

test("inspect output is parsed, with its error on one line", () => {
  expect(parseInspected(containerJson({ Running: true, Pid: 77 }, ["172.17.0.2", "10.0.0.2"]))).toEqual({
    isRunning: true,
    hasStarted: true,
    pid: 77,
    exitCode: 0,
    isOutOfMemory: false,
    ips: ["172.17.0.2", "10.0.0.2"],
    problem: "",
  });
  expect(
    parseInspected(containerJson({ StartedAt: neverStarted, ExitCode: 127, Error: "no such\nfile\n" }, [""])),
  ).toMatchObject({
    isRunning: false,
    hasStarted: false,
    exitCode: 127,
    ips: [],
    problem: "no such file",
  });
});

test.each([
  ["ended well", containerJson(), { exitCode: 0 }],
  ["failed", containerJson({ ExitCode: 3 }), { exitCode: 3 }],
  [
    "was killed",
    containerJson({ ExitCode: 137 }),
    { signal: "Killed", guess: expect.stringMatching(/memory.*docker rm -f.*Docker/) },
  ],
  [
    "ran out of memory",
    containerJson({ ExitCode: 137, OOMKilled: true }),
    { signal: "Killed", problem: "Memory limit exceeded" },
  ],
  [
    "never began",
    containerJson({ StartedAt: neverStarted, ExitCode: 127, Error: "no such file" }),
    { problem: "docker run failed: no such file", reason: "REASON_CONTAINER_LAUNCH_FAILED" },
  ],
])("Docker's inspect output gives the task's outcome for a container that %s", (_what, text, ending) => {
  expect(outcomeOfContainer(parseInspected(text))).toMatchObject(ending);
});

test.each([
  [
    "warning of docker: x\ndocker: Error response from daemon: no.\nSee 'docker run --help'.",
    "Error response from daemon: no.",
  ],
  ["unknown flag: --x\nSee 'docker run --help'.", "unknown flag: --x"],
])("the Docker client's error %j is reduced to one line", (said, reason) => {
  expect(dockerErrorIn(said)).toBe(reason);
});

test.each([
  [0, { exitCode: 0 }],
  [128, { exitCode: 128 }],
  [129, { signal: "Hangup" }],
  [143, { signal: "Terminated" }],
  [255, { exitCode: 255 }],
])(
  "an exit code of 128 plus a signal number is read as that signal, and any other as an exit status (code: %i)",
  (code, exit) => {
    expect(decodeExitCode(code)).toEqual(exit);
  },
);

test("a task's exit status is read from its supervisor's status file, and an incomplete file means no status", async () => {
  const folder = mkdtempSync(join(tmpdir(), "run-"));
  try {
    expect(await readExitStatus(folder)).toBeUndefined();
    for (const [text, exit] of [
      ["    ", undefined],
      [" 1\n ", undefined],
      ["13  ", undefined],
      ["0\n  ", { exitCode: 0 }],
      ["137\n", { signal: "Killed" }],
    ] as const) {
      writeFileSync(join(folder, "status"), text);
      expect(await readExitStatus(folder)).toEqual(exit);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("signals are named as strsignal names them", () => {
  const names = Array.from({ length: 16 }, (_, index) => decodeExitCode(129 + index)).map(
    ({ signal, exitCode }) => signal ?? exitCode,
  );
  expect(names.join()).toBe(
    "Hangup,Interrupt,Quit,Illegal instruction,133,Aborted,Bus error,Floating point exception,Killed,138,Segmentation fault,140,Broken pipe,Alarm clock,Terminated,144",
  );
});

test.each(["", "invalid IP"])(
  "a container on the host network has no IP address when docker inspect prints %j for it",
  (ip) => {
    expect(parseInspected(containerJson({ Running: true }, [ip])).ips).toEqual([]);
  },
);
