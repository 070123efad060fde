import { afterAll, expect, test } from "vitest";
import { requestBytes } from "../../../src/scheduler/http/http-client.ts";
import { createServer } from "../../../src/scheduler/http/http-server.ts";
import { textResponse } from "../../../src/scheduler/http/response.ts";

const server = createServer({
  routes: [
    {
      method: "*",
      path: "/",
      handle: (request) => textResponse(200, request.header("authorization") ?? "nobody"),
    },
  ],
  limits: { closeGraceMs: 50 },
});
const { port } = await server.listen(0, "127.0.0.1");
afterAll(() => server.close());

test.each([
  ["", undefined, "nobody"],
  ["ann:a%40b@", undefined, `Basic ${btoa("ann:a@b")}`],
  ["ann:a@", "bob:b", `Basic ${btoa("bob:b")}`],
])("with %j in the address and %j beside it, the server hears of %s", async (user, credentials, heard) => {
  const { bytes } = await requestBytes({ url: `http://${user}127.0.0.1:${port}/`, credentials });
  expect(bytes.toString()).toBe(heard);
});
