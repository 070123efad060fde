import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, test } from "vitest";
import { askServer } from "../../../src/scheduler/zookeeper/server-state.ts";

test("a server without a quorum is told in its own words, and one that is gone by the system's", async () => {
  const words = "This ZooKeeper instance is not currently serving requests";
  const listener = createServer((socket) => socket.resume().end(`${words}\n`)).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const server = { host: "127.0.0.1", port: (listener.address() as AddressInfo).port };
  const ask = () => askServer({ server, tls: undefined });
  expect(await ask()).toEqual({ server: `127.0.0.1:${server.port}`, trouble: words });
  await once(listener.close(), "close");
  expect((await ask()).trouble).toContain("ECONNREFUSED");
});
