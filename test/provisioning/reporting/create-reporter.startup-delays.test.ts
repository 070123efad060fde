import { expect, test } from "vitest";
import type { EngineEvent } from "../../../src/provisioning/engine/api/events.ts";
import { createReporter } from "../../../src/provisioning/reporting/create-reporter.ts";
import type { ReporterOptions } from "../../../src/provisioning/reporting/reporter.ts";

const task = { atMs: 0, id: 1 };
const events: readonly EngineEvent[] = [
  {
    ...task,
    type: "task-start",
    task: "t",
    module: "ping",
    handler: false,
    hosts: ["a"],
    place: "site.yml:1",
  },
  { ...task, type: "startup-delay", host: "a", delayMs: 500, reason: "web started" },
  { ...task, type: "task-end", elapsedMs: 500 },
  { atMs: 0, type: "run-end", recap: [], elapsedMs: 900, exitCode: 0, startupDelayMs: 500 },
];

async function report(kind: ReporterOptions["kind"], verbosity: number) {
  const streams = { stdout: "", stderr: "" };
  const writeTo = (stream: keyof typeof streams) => (text: string) => {
    streams[stream] += text;
  };
  const style = { colour: false, columns: 200, profile: false, cwd: "/", mask: (text: string) => text };
  const reporter = await createReporter({
    ...style,
    kind,
    verbosity,
    write: writeTo("stdout"),
    writeAside: writeTo("stderr"),
  });
  for (const event of events) reporter.report(event);
  await reporter.close();
  return streams;
}

test.each([
  ["plain", "stdout", "stderr"],
  ["terminal", "stdout", "stderr"],
  ["ansible", "stderr", "stdout"],
  ["ansible-json", "stderr", "stdout"],
  ["outputs", "stderr", "stdout"],
] as const)(
  "the %s reporter prints on %s how long the run waited in total for services to start, and each wait with -v",
  async (kind, used, unused) => {
    const [normal, verbose] = [await report(kind, 0), await report(kind, 1)];
    expect(normal[used]).toContain("startup delays: 500 ms");
    expect(normal[used]).not.toContain("waited");
    expect(verbose[used]).toMatch(/a:? +startup delay: waited 500 ms because web started/);
    expect(verbose[unused]).not.toMatch(/delay/i);
  },
);
