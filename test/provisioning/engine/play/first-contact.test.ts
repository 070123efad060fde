import { expect, test } from "vitest";
import { LiveShell } from "../../../../src/provisioning/transport/live-shell.ts";
import type { Frame, FrameResult, Session } from "../../../../src/provisioning/transport/session.ts";
import type { ShellConnection } from "../../../../src/provisioning/transport/shell-connection.ts";
import { runPlaybookText } from "../../../support/run-playbook.ts";
import { LoggingHosts } from "../logging-hosts.ts";

const silent: FrameResult = {
  skipped: false,
  timedOut: true,
  code: 1,
  stdout: new Uint8Array(),
  stderr: new Uint8Array(),
  elapsedMs: 1,
};
/** A host with a hung disk: login succeeds, but no command ever finishes. */
const hanging: Partial<Session> = {
  shell: async () => ({ user: "root", exchange: async (frames) => frames.map(() => silent) }),
  leftBehind: () => [],
  close: async () => undefined,
};

test("a host that accepts the login and then never responds is unreachable", async () => {
  const { summary } = await runPlaybookText({
    playbook: "- hosts: all\n  tasks: [{debug: {msg: never}}]\n",
    openSession: async () => hanging as Session,
  });
  expect(summary.exitCode).toBe(4);
});

test("a host is unreachable, and is sent no further scripts, once the first script sent to it times out", async () => {
  const asked: string[] = [];
  const send = async ([frame]: readonly Frame[]) => {
    if (frame?.script !== ":") asked.push(frame?.script ?? "");
    return { results: [silent], retire: { kill: "1" } };
  };
  const connect = async () => ({ send, close() {} }) as unknown as ShellConnection;
  const shell = new LiveShell("root", connect, { message() {}, taken() {}, needsTerminal() {} });
  const { summary } = await runPlaybookText({
    playbook: "- hosts: all\n  tasks: [{debug: {msg: never}}]\n",
    openSession: async () => ({ ...hanging, shell: async () => shell }) as Session,
  });
  expect([summary.exitCode, asked.length]).toEqual([4, 1]);
});

test.each([
  ["{}", true],
  ["{ansible_become_password: pw}", false],
])(
  "root's shell is opened in advance only if that sends no become password (vars: %s, opened: %s) (rule: secrets wait)",
  async (vars, isOpened) => {
    const hosts = new LoggingHosts();
    await runPlaybookText({
      inventory: "a\n",
      playbook: `- {hosts: all, gather_facts: false, become: true, vars: ${vars}, tasks: [{fail: }, {ping: }]}\n`,
      openSession: hosts.openSession,
    });
    expect(hosts.log.includes("a root shell")).toBe(isOpened);
  },
);
