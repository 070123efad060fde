import { describe, expect, onTestFinished, test } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { limits } from "../../../../src/provisioning/engine/api/run-limits.ts";
import { openSession } from "../../../../src/provisioning/transport/open-session.ts";
import { withShells } from "../../../support/namespaced-machines.ts";
import {
  failures,
  outcomes,
  type PlaybookText,
  runPlaybookText,
  shownMessages,
} from "../../../support/run-playbook.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";

const factsTemplate =
  "{{ ansible_user_id }} {{ ansible_effective_user_id }} {{ ansible_env.MINE | default('none') }} {{ ansible_os_family is defined }}";

describe.skipIf(because(whyNotRoot))("implicitly gathered facts", () => {
  test("reflect each play's become user and environment", async () => {
    const ran = await runPlaybookText({
      playbook: `- hosts: all
  become: true
  become_user: nobody
  environment: {MINE: here}
  tasks:
    - debug: {msg: "${factsTemplate}"}
- hosts: all
  tasks:
    - debug: {msg: "${factsTemplate}"}
    - debug: {msg: "${factsTemplate}"}
      become: true
      become_user: nobody
- hosts: all
  become: true
  tasks:
    - debug: {msg: "${factsTemplate}"}
`,
    });
    expect(shownMessages(ran)).toEqual([
      "a: nobody 65534 here True",
      "a: root 0 none True",
      "a: root 0 none True",
      "a: root 0 none True",
    ]);
  });

  test("a become failure during fact gathering fails only the first task that reads a fact", async () => {
    const ran = await runPlaybookText({
      playbook: `- hosts: all
  become: true
  become_user: nobody-here
  tasks:
    - {name: needs none, debug: {msg: fine}}
    - {name: needs some, debug: {msg: "{{ ansible_os_family }}"}}
`,
    });
    expect(shownMessages(ran)).toEqual(["a: fine"]);
    expect(outcomes(ran)[0]).toBe("needs none a ok");
    expect(failures(ran).join()).toContain("nobody-here");
  });
});

test("facts used by an included file are gathered over the play's connection", async () => {
  const ran = await runPlaybookText({
    // Without the play's `connection` keyword, this host would be reached by ssh.
    inventory: "unreachable.invalid\n",
    playbook: `- hosts: all
  connection: local
  tasks:
    - include_tasks: later.yml
`,
    files: { "later.yml": '- debug: {msg: "{{ ansible_os_family is defined }}"}\n' },
  });
  expect(failures(ran)).toEqual([]);
  expect(shownMessages(ran)).toEqual(["unreachable.invalid: true"]);
});

test("an unreachable host's facts are undefined for the other hosts, which continue", async () => {
  const looks = `  tasks: [{debug: {msg: "{{ hostvars['down'].ansible_os_family | default('unknown') }}"}}]\n`;
  const ran = await runPlaybookText({
    inventory:
      "up ansible_connection=local\ndown ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=1\n",
    playbook: `- hosts: all\n${looks}- hosts: up\n${looks}`,
  });
  expect(shownMessages(ran)).toEqual(["up: unknown", "up: unknown"]);
});

test.each(["gather_timeout", "timeout"])(
  "gathering fails if it takes longer than the play's %s",
  async (limit) => {
    const { events } = await runPlaybookText({
      playbook: `- hosts: all
  ${limit}: 0.001
  tasks:
    - debug: {msg: "{{ ansible_os_family }}"}
`,
      // Ensures that the response misses the deadline, however busy the controller is.
      openSession: async (plan, signal) =>
        withShells(await openSession(plan, signal), (shell) => ({
          user: shell.user,
          exchange: (frames) =>
            shell.exchange(
              frames.map((frame) =>
                frame.timeoutMs < 1_000 ? { ...frame, script: `sleep 60\n${frame.script}` } : frame,
              ),
            ),
        })),
    });
    const message = "Cannot gather facts: the host did not respond in time";
    expect(JSON.stringify(events)).toContain("the shorter of gather_timeout and timeout");
    expect(events).toContainEqual(expect.objectContaining({ type: "connect", state: "failed", message }));
  },
);

test("each play gathers facts again, since the previous play may have changed them", async () => {
  const play = `- hosts: all
  fact_path: "{{ playbook_dir }}/facts"
  tasks:
    - debug: {msg: "{{ ansible_local.colour }}"}
    - shell: echo '"blue"' >{{ playbook_dir }}/facts/colour.fact
`;
  const ran = await runPlaybookText({ playbook: play + play, files: { "facts/colour.fact": '"red"\n' } });
  expect(shownMessages(ran)).toEqual(["a: red", "a: blue"]);
});

/** Counts how often facts are gathered. Facts mentioned under `when: false` are never read. */
async function gatherings(plays: readonly string[], rest: Partial<PlaybookText> = {}): Promise<number> {
  let count = 0;
  const ran = await runPlaybookText({
    playbook: plays.map((play) => `- {hosts: all, ${play}}\n`).join(""),
    openSession: async (plan, signal) =>
      withShells(await openSession(plan, signal), (shell) => ({
        user: shell.user,
        exchange: (frames) => {
          count += frames.filter(({ script }) => script.includes("m kinds;")).length;
          return shell.exchange(frames);
        },
      })),
    ...rest,
  });
  expect(failures(ran)).toEqual([]);
  return count;
}

describe("facts are gathered at the start of a play only if the play mentions any", () => {
  const mention = "{{ ansible_kernel }}";
  const tasks = (text: string) => `tasks: [{ping: }, {debug: {msg: "${text}"}, when: false}]`;
  const role = `gather_subset: min, ${tasks("x")}, roles: [r]`;

  test.each<[string, Partial<PlaybookText>, number]>([
    [tasks("{{ ansible_host }}"), {}, 0],
    [`gather_facts: false, ${tasks(mention)}`, {}, 0],
    [tasks(mention), { request: { gathersExplicitly: true } }, 0],
    [
      `gather_subset: min, gather_facts: true, ${tasks(mention)}`,
      { request: { gathersExplicitly: true } },
      1,
    ],
    [role, { files: { "roles/r/defaults/main.yml": "a: 1", "roles/r/templates/a/b": "{{ a }}" } }, 0],
    [role, { files: { "roles/r/defaults/main.yml": `a: "${mention}"` } }, 1],
    [role, { files: { "roles/r/defaults/main.yml": "a: 1", "roles/r/templates/a/b": mention } }, 1],
    [`gather_subset: min, ${tasks("x")}`, { inventory: `a ansible_connection=local v="${mention}"` }, 1],
  ])("the play {%s}, run with the options %j, gathers facts %i times", async (play, rest, count) => {
    expect(await gatherings([play], rest)).toBe(count);
  });
});

test("a bundled play reuses the previous play's facts if nothing changed and it needs no more subsets", async () => {
  const play = (subset: string) =>
    `gather_subset: "${subset}", tasks: [{debug: {msg: "{{ ansible_kernel }}"}}]`;
  expect(
    await gatherings([play("!all, virtual"), play("!all"), play("!all,network,")], {
      request: { isOwnPlay: () => true },
    }),
  ).toBe(2);
});

test("a play's environment can read facts, and its other entries appear in ansible_env", async () => {
  const ran = await runPlaybookText({
    playbook: `- hosts: all
  gather_subset: min
  environment: {MINE: here, LATE: "{{ late | default(0) }}", MORE: "{{ ansible_env.MINE }} too", LEFT: "{{ omit }}"}
  tasks:
    - {set_fact: {late: 1}}
    - {shell: 'echo "$MINE, $LATE, $MORE, \${LEFT-out}"', register: r}
    - debug: {msg: "{{ r.stdout }}"}
`,
  });
  expect([shownMessages(ran), failures(ran)]).toEqual([["a: here, 1, here too, out"], []]);
});

test("fact modules are chosen by the settings or a variable, never by a host's facts", async () => {
  const telling = (facts: object) => `#!/bin/sh\necho '${JSON.stringify({ ansible_facts: facts })}'\n`;
  const play = "- hosts: all\n  tasks: [debug: {msg: \"{{ rack | default('none') }}\"}]\n";
  const ran = await runPlaybookText({
    playbook: `${play}  gather_facts: false\n${play}${play}${play}  vars: {ansible_facts_modules: [other]}\n`,
    files: {
      "library/usual": telling({ rack: "usual", ansible_facts_modules: ["other"] }),
      "library/other": telling({ rack: "other" }),
    },
    request: { factsModules: ["smart", "ansible.legacy.usual"] },
  });
  expect(shownMessages(ran)).toEqual(["a: none", "a: usual", "a: usual", "a: other"]);
});

test.each([
  [true, { module_setup: true }, 0],
  [true, { rack: "cacheable" }, 1],
  [false, { module_setup: true }, 1],
])(
  "stale cached facts are always refreshed, but smart gathering does not report the refresh (smart: %s, cache: %j, gathering events: %i)",
  async (gathersOnce, cached, times) => {
    const factCache = { read: () => ({ ...cached, ansible_system: "stale" }), write: () => undefined };
    const ran = await runPlaybookText({
      playbook: "- {hosts: all, tasks: [debug: {msg: '{{ ansible_system }}'}]}\n",
      request: { gathersOnce, factCache },
    });
    expect(shownMessages(ran)).toEqual(["a: Linux"]);
    expect(ran.events.filter(({ type }) => type === "gathering")).toHaveLength(times);
  },
);

test("with smart gathering, an unreachable host uses its cached facts until a task must connect", async () => {
  const factCache = { read: () => ({ module_setup: true, ansible_system: "old" }), write: () => undefined };
  const ran = await runPlaybookText({
    inventory: "a ansible_host=127.0.0.1 ansible_port=1",
    playbook: "- {hosts: all, tasks: [debug: {msg: '{{ ansible_system }}'}, ping: {}, debug: {}]}\n",
    request: { gathersOnce: true, factCache },
  });
  expect(shownMessages(ran)).toEqual(["a: old"]);
  expect(ran.events).toContainEqual(expect.objectContaining({ type: "task-host", status: "unreachable" }));
});

describe("a host that is slow to connect", () => {
  const family = "hostvars.mute.ansible_os_family";
  async function besideIt(strategy: string, task: string) {
    const { commonStartMs } = limits;
    onTestFinished(() => void Object.assign(limits, { commonStartMs }));
    Object.assign(limits, { commonStartMs: 1 });
    const begun = Promise.withResolvers<void>();
    const ran = await runPlaybookText({
      inventory: "mute ansible_connection=local\ngood ansible_connection=local\n",
      playbook: `- {hosts: all, strategy: ${strategy}, tasks: [{debug: {msg: begun}}, {${task}}]}\n`,
      request: { forks: 2 },
      onEvent: ({ type }) => type === "show" && setImmediate(begun.resolve),
      openSession: async (plan, signal) => {
        if (plan.name === "good") return openSession(plan, signal);
        await begun.promise;
        throw new ProvisionError({ code: "connection-timeout", action: "connect", state: "it is silent" });
      },
    });
    return [shownMessages(ran).join().replaceAll("good: ", ""), ran.summary.exitCode];
  }

  test.each(["free", "host_pinned"])("does not block other hosts under the %s strategy", async (strategy) => {
    const task = `debug: {msg: "{{ ${family} | default('unknown') }}"}`;
    expect(await besideIt(strategy, task)).toEqual(["begun,unknown", 4]);
  });

  test.each([
    [`until: ${family} is undefined`, "x"],
    [`retries: "{{ ${family} | default(1) }}"`, "x"],
    [`retries: 1, delay: "{{ ${family} | default(0) }}"`, "x"],
    [`loop: [1, 2], loop_control: {break_when: ${family} is undefined}`, "x"],
    [`loop: [1, 2], loop_control: {pause: "{{ ${family} | default(0) }}"}`, "x,x"],
  ])("is waited for if a keyword reads its facts: %s", async (keywords, said) => {
    expect(await besideIt("free", `debug: {msg: x}, ${keywords}`)).toEqual([`begun,${said}`, 4]);
  });
});

test.each([
  ["setup", ", timeout: 0.05", {}],
  ["gather_facts", "", { taskTimeoutSeconds: 0.05 }],
])("the %s module fails once the task's timeout expires", async (module, keyword, request) => {
  const ran = await runPlaybookText({
    playbook: `- hosts: all
  gather_facts: false
  tasks:
    - {shell: "chmod +x {{ playbook_dir }}/slow.fact", timeout: 60}
    - {${module}: {fact_path: "{{ playbook_dir }}"}, register: r, ignore_errors: true${keyword}}
    - debug: {msg: "{{ r is failed }} {{ r.timedout.period }}"}
`,
    files: { "slow.fact": "#!/bin/sh\nsleep 5\n" },
    request,
  });
  expect(shownMessages(ran)).toEqual(["a: True 0.05"]);
});
