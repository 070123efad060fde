/**
 * Limits the messages and host processes of a run. The host has a fake /etc and a fixed set of programs, and its PID
 * namespace numbers only its own processes, so the counts depend on neither this machine's setup nor its load.
 */
import { realpathSync } from "node:fs";
import { afterEach, describe, expect, test, vi } from "vitest";
import { systemClock } from "../../../src/base/time/clock.ts";
import { BaseSession } from "../../../src/provisioning/transport/base-session.ts";
import { LiveShell } from "../../../src/provisioning/transport/live-shell.ts";
import { spawnChannel } from "../../../src/provisioning/transport/local-channel.ts";
import { directNetwork } from "../../../src/provisioning/transport/network.ts";
import type { ConnectionPlan, Session } from "../../../src/provisioning/transport/session.ts";
import { createFakeHost, type FakeHost, program } from "../../support/fake-host.ts";
import { failures, outcomes, runPlaybookText } from "../../support/run-playbook.ts";
import { because } from "../../support/skip-reasons.ts";

interface Cost {
  readonly messages: number;
  readonly processes: number;
}

/** The process limits are about 10% above the counts with dash 0.5.12, because versions differ in when they fork. */
const budgets = {
  unchanged: { messages: 2, processes: 50 },
  facts: { messages: 2, processes: 37 },
  newFiles: { messages: 3, processes: 40 },
} satisfies Record<string, Cost>;

const advice: Readonly<Record<keyof Cost, string>> = {
  messages: "Run these tasks with --profile to see where prefetching stops",
  processes: "Look for a new program, pipeline or $(...) in the host scripts, and batch it or use a builtin",
};

function expectWithinBudget(cost: Cost, name: keyof typeof budgets): void {
  for (const what of ["messages", "processes"] as const) {
    const message = `Too many ${what}. ${advice[what]}. If the increase is needed, raise budgets.${name} in this file`;
    expect.soft(cost[what], message).toBeLessThanOrEqual(budgets[name][what]);
  }
}

const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `app${at}`);

function hostWith(apps: readonly string[]): FakeHost {
  const files = apps.flatMap((app) => [
    [`srv/${app}/config`, "port=80\n"],
    [`srv/${app}/current`, `-> /srv/${app}/config`],
  ]);
  return createFakeHost({
    tools:
      "awk cat chmod cksum cut date dd env grep head id ls mkdir mv readlink rm rmdir sed sha256sum sort stat tr uname wc",
    files: {
      ...Object.fromEntries(files),
      "srv/": "",
      "run/systemd/system/": "",
      "proc/sys/kernel/hostname": "web\n",
      "proc/mounts": "/dev/sda / ext4 rw 0 0\n",
      "var/lib/apt/lists/main_Packages": "",
      "etc/machine-id": "1\n",
      "etc/hosts": "127.0.1.1 web\n",
      "etc/passwd": "ann:x:1000:1000::/:/bin/sh\n",
      "etc/group": apps.map((app, at) => `${app}:x:${1000 + at}:\n`).join(""),
      ...Object.fromEntries(
        ["apt-get", "getconf", "hostname", "ip", "sync"].map((name) => [`bin/${name}`, program()]),
      ),
      "bin/getent": program('[ "$1" = passwd ] && echo ann:x:1000:1000::/:/bin/sh'),
      "bin/dpkg": program("echo amd64"),
      "bin/dpkg-query": program(
        String.raw`printf 'name=%s\tarch=amd64\tversion=1\tstatus=install ok installed\n' ${apps.join(" ")}`,
      ),
      "bin/systemctl":
        program(String.raw`verb=$1; shift 2; for unit do case $verb in is-enabled) echo enabled;;
*) printf 'Id=%s.service\nLoadState=loaded\nActiveState=active\nUnitFileState=enabled\n\n' "$unit";; esac; done`),
    },
  });
}

const sessionOn = (host: FakeHost, plan: ConnectionPlan): Session =>
  new BaseSession({
    key: host.root,
    plan,
    loginUser: "root",
    network: directNetwork,
    close: async () => undefined,
    async openChannel({ command }) {
      const [first = "", ...args] = host.command(["sh", "-c", command]);
      const channel = await spawnChannel(first, args);
      const write = channel.write.bind(channel);
      channel.write = (bytes) => write(Buffer.from(host.inside(Buffer.from(bytes).toString())));
      return channel;
    },
  });

async function costOf(host: FakeHost, tasks: readonly object[], status: string): Promise<Cost> {
  const nextPid = (): number => Number(host.ask({ sh: "echo $$" }).stdout);
  // Prefetched results expire, which would add a message on a busy machine.
  vi.spyOn(systemClock, "monotonic").mockReturnValue(1);
  const exchange = vi.spyOn(LiveShell.prototype, "exchange").mockClear();
  const before = nextPid();
  const playbook = JSON.stringify([{ hosts: "all", gather_facts: false, tasks }]);
  const ran = await runPlaybookText({ playbook, openSession: async (plan) => sessionOn(host, plan) });
  const processes = nextPid() - before - 1;
  expect(failures(ran)).toEqual([]);
  expect(outcomes(ran).filter((line) => !line.endsWith(` ${status}`))).toEqual([]);
  return { messages: exchange.mock.calls.length, processes };
}

function unchangedRun(apps: readonly string[]): Promise<Cost> {
  const host = hostWith(apps);
  const tasks = apps.flatMap((name) => {
    const path = host.at(`srv/${name}`);
    return [
      { apt: { name } },
      { group: { name } },
      { file: { path, state: "directory", mode: "0755" } },
      { copy: { dest: `${path}/config`, content: "port=80\n", mode: "0644" } },
      { lineinfile: { path: `${path}/config`, line: "port=80" } },
      { file: { path: `${path}/current`, src: `${path}/config`, state: "link" } },
      { file: { path: `${path}/old`, state: "absent" } },
      { systemd: { name, state: "started", enabled: true } },
    ];
  });
  return costOf(host, [{ user: { name: "ann" } }, ...tasks], "ok");
}

afterEach(() => vi.restoreAllMocks());

const canCount =
  createFakeHost().command([]).includes("nsenter") && realpathSync("/bin/sh").endsWith("/dash");

describe.skipIf(because(!canCount && "they need root, unshare and dash as /bin/sh"))(
  "the number of requests sent to a host and of processes started on it",
  () => {
    test("a run without changes stays within fixed limits, however many resources it manages", async () => {
      const cost = await unchangedRun(names(1));
      expectWithinBudget(cost, "unchanged");
      const message = "The cost grows with the number of tasks. Query all resources of a type in one command";
      expect(await unchangedRun(names(4)), message).toEqual(cost);
    });

    test("fact gathering stays within fixed limits", async () => {
      expectWithinBudget(await costOf(hostWith([]), [{ setup: {} }], "ok"), "facts");
    });

    test("a loop that writes small files starts no process per file", async () => {
      const host = hostWith([]);
      const task = { copy: { dest: host.at("srv/{{ item }}"), content: "x", mode: "0644" }, loop: names(40) };
      expectWithinBudget(await costOf(host, [task], "changed"), "newFiles");
    });
  },
);
