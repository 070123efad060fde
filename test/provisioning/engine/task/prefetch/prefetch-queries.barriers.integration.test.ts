import { describe, expect, test } from "vitest";
import { runPlaybookText } from "../../../../support/run-playbook.ts";

/** Returns the barriers that stopped prefetching, as --profile reports them: each once, with its location. */
async function barriersOf(tasks: string): Promise<readonly string[]> {
  const { events } = await runPlaybookText({
    playbook: `- hosts: all\n  gather_facts: false\n  vars: {lazy: "{{ s.stdout }}"}\n  tasks:\n${tasks}`,
    inventory: "a ansible_connection=local\nb ansible_connection=local\n",
  });
  return events.flatMap((event) =>
    event.type === "barrier" ? [`${event.task} (${event.place.replace(/^.*[/]/, "")}): ${event.reason}`] : [],
  );
}

const stat = "    - {name: look, stat: {path: /}}\n";

describe("reading host state in advance for later tasks", () => {
  test.each([
    ["nothing", `${stat}    - {name: never, command: "true", when: false}\n`, []],
    [
      "a command",
      `${stat}    - {name: act, command: "true"}\n${stat}`,
      ["act (site.yml:6): the task always runs, so later tasks must query the host after it"],
    ],
    [
      "a registered variable used through a lazy variable",
      `    - {command: "true", register: s}\n    - {name: use, stat: {path: "/{{ lazy }}"}}\n`,
      [
        "command (site.yml:5): the task always runs, so later tasks must query the host after it",
        'use (site.yml:6): "s" is not known until the task runs',
      ],
    ],
    [
      "a condition on a registered variable",
      `    - {stat: {path: /}, register: s}\n    - {name: maybe, stat: {path: /}, when: s.stat.exists}\n`,
      ['maybe (site.yml:6): "s" is not known until the task runs'],
    ],
    [
      "now() and a pause on the controller",
      `${stat}    - {name: dated, stat: {path: "/{{ now() }}"}}\n    - {name: "wait {{ inventory_hostname }}", pause: {seconds: 0.01}}\n`,
      [
        'dated (site.yml:6): "now()" is not known until the task runs',
        'wait a (site.yml:7): later tasks must wait for "pause"',
      ],
    ],
  ])("reports where and why it had to stop (cause: %s)", async (_what, tasks, told) => {
    expect(await barriersOf(tasks)).toEqual(told);
  });
});
