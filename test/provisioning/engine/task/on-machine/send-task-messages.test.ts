import { setTimeout } from "node:timers/promises";
import { expect, test } from "vitest";
import { actingAsLogin } from "../../../../../src/provisioning/engine/machine/acting-user.ts";
import {
  HostMessages,
  type TaskAttempt,
} from "../../../../../src/provisioning/engine/task/on-machine/send-task-messages.ts";

test("repeated waits for the same lock are reported once, but each wait expires the cached host state", async () => {
  const told: string[] = [];
  let expired = 0;
  const run = {
    warn: (message: string, place: string) => told.push(`${place}: ${message}`),
    machines: { expire: () => expired++ },
  };
  const work = {
    play: { run },
    host: { name: "web1" },
    task: { span: { file: "site.yml", line: 3 } },
    onStep: (what: string) => told.push(what),
  };
  const messages = new HostMessages({ work, actingUser: actingAsLogin } as unknown as TaskAttempt);
  await messages.wait(0, "the lock of apt");
  await messages.wait(0, "the lock of apt");
  await messages.wait(0, undefined);
  expect({ told, expired }).toEqual({
    told: ["waiting for the lock of apt", "site.yml:3: web1 is waiting for the lock of apt"],
    expired: 3,
  });
});

test("a task's 5 ms wait does not end before a 2 ms timer that started earlier", async () => {
  const work = { play: { run: { machines: { expire() {} } } } };
  const messages = new HostMessages({ work, actingUser: actingAsLogin } as unknown as TaskAttempt);
  const ended: string[] = [];
  const shorter = setTimeout(2).then(() => ended.push("shorter"));
  const long = messages.wait(5, undefined).then(() => ended.push("wait"));
  await Promise.all([long, shorter]);
  expect(ended).toEqual(["shorter", "wait"]);
});
