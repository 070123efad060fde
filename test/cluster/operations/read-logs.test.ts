import { expect, test } from "vitest";
import { type LogRequest, readLogs } from "../../../src/cluster/operations/logs/read-logs.ts";
import { services } from "../../../src/cluster/services/services.ts";
import type { ReachableHost } from "../../../src/provisioning/engine/hosts-for-commands.ts";
import type { Session } from "../../../src/provisioning/transport/session.ts";

/** One can log in, and then nothing comes. */
const silent: ReachableHost = {
  name: "m1",
  variable: () => undefined,
  become: () => null,
  connect: async () =>
    ({ program: () => new Promise(() => undefined), close: async () => undefined }) as unknown as Session,
};
const request: LogRequest = {
  services: services.filter(({ name }) => name === "marathon"),
  apps: [],
  lines: 50,
  since: undefined,
  follow: false,
  slaves: [],
  connecting: new AbortController().signal,
  signal: new AbortController().signal,
  silentMs: 20,
  onGone: ({ why }) => expect.fail(why),
};

test("a host that says nothing is given up, and the others are not waited for in vain", async () => {
  const lost = await readLogs([silent], request).done;
  expect(lost).toEqual([{ host: "m1", why: "it has said nothing for 0 s", isUnreachable: false }]);
});

test("who follows it ends it all the same", async () => {
  const user = new AbortController();
  const { done } = readLogs([silent], { ...request, follow: true, signal: user.signal });
  user.abort();
  expect(await done).toEqual([]);
});
