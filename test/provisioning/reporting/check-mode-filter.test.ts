/** The output of a run in check mode: the changes and a one-sentence summary. */
import { describe, expect, test } from "vitest";
import type { EngineEvent, TaskStatus } from "../../../src/provisioning/engine/api/events.ts";
import { createReporter } from "../../../src/provisioning/reporting/create-reporter.ts";

type Outcomes = Readonly<Record<string, TaskStatus>>;

/** Returns the output for tasks given by name, each with its status on each host. */
async function checkModeOutput(
  tasks: Readonly<Record<string, Outcomes>>,
  given: { readonly kind: "plain" | "terminal"; readonly verbosity?: number; readonly exitCode?: number },
): Promise<string> {
  let text = "";
  const reporter = await createReporter({
    kind: given.kind,
    oneLine: false,
    colour: false,
    columns: 120,
    profile: false,
    cwd: "/p",
    verbosity: given.verbosity ?? 0,
    write: (part) => {
      text += part;
    },
    mask: (part) => part,
  });
  const atMs = 0;
  const hosts = ["a", "b"];
  const recap = hosts.map((host) => ({
    host,
    ok: 1,
    changed: 0,
    unreachable: 0,
    failed: 0,
    skipped: 0,
    rescued: 0,
    ignored: 0,
    elapsedMs: 1,
    roundTrips: 1,
  }));
  const events: readonly EngineEvent[] = [
    { type: "run-start", atMs, playbooks: ["/p/site.yml"], check: true, hosts },
    { type: "play-start", atMs, play: "all", hosts },
    ...Object.entries(tasks).flatMap(([task, outcomes], id): EngineEvent[] => [
      {
        type: "task-start",
        atMs,
        id,
        task,
        handler: false,
        hosts,
        place: "/p/site.yml:1",
        module: task.startsWith("debug") ? "debug" : "command",
      },
      ...Object.entries(outcomes).map(
        ([host, status]): EngineEvent => ({
          type: "task-host",
          atMs,
          id,
          host,
          status,
          elapsedMs: 1,
          steps: [],
          diffs: [],
          result: {},
        }),
      ),
      { type: "task-end", atMs, id, elapsedMs: 1 },
    ]),
    { type: "run-end", atMs, exitCode: given.exitCode ?? 0, elapsedMs: 5, recap },
  ];
  for (const event of events) reporter.report(event);
  await reporter.close();
  return text;
}

const tasks = {
  right: { a: "ok", b: "skipped" },
  changing: { a: "would-change", b: "ok" },
  "also changing": { a: "would-change", b: "unsure" },
  waiting: { a: "unsure", b: "unsure" },
  "debug of it": { a: "unsure", b: "unsure" },
} as const;

describe.each(["plain", "terminal"] as const)("in check mode the %s reporter", (kind) => {
  test("lists what would change and summarizes the rest in one sentence", async () => {
    const text = await checkModeOutput(tasks, { kind });
    expect(text).toContain("changing");
    expect(text).not.toMatch(/right|waiting|debug|unsure|failed/);
    expect(text).toContain(
      "\n2 tasks would change 1 host; 2 more depend on these changes and may also make changes (use -v to list them)\ndone in 5 ms\n",
    );
  });

  test("uses singular wording when exactly one task depends on the predicted changes", async () => {
    expect(await checkModeOutput({ changing: tasks.changing, waiting: tasks.waiting }, { kind })).toContain(
      "\n1 task would change 1 host; 1 more depends on these changes",
    );
  });

  test("counts each host that would change once", async () => {
    const both = { a: "would-change", b: "would-change" } as const;
    expect(await checkModeOutput({ one: both, two: both, three: both }, { kind })).toContain(
      "\n3 tasks would change 2 hosts\n",
    );
  });

  test("reports when nothing would change", async () => {
    expect(await checkModeOutput({ right: tasks.right }, { kind })).toContain("\nnothing would change\ndone");
  });

  test("a task that check mode cannot evaluate is reported as uncheckable, not as depending on changes, if no change is predicted", async () => {
    expect(await checkModeOutput({ waiting: tasks.waiting }, { kind })).toContain(
      "\nno changes predicted; 1 task cannot be checked without running commands",
    );
  });

  test("lists all tasks with -v", async () => {
    const text = await checkModeOutput(tasks, { kind, verbosity: 1 });
    for (const name of Object.keys(tasks)) expect(text).toContain(name);
    expect(text).not.toContain("more depend");
  });

  test("keeps a failure's line and the recap table", async () => {
    const text = await checkModeOutput({ ...tasks, broken: { a: "failed" } }, { kind, exitCode: 2 });
    expect(text).toMatch(/broken[\s\S]*host +ok +changed/);
  });
});
