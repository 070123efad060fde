import { expect, onTestFinished, test } from "vitest";
import { mesosRoutes } from "../../src/console/mesos-routes.ts";
import { createServer, type Route } from "../../src/scheduler/http/http-server.ts";
import { jsonResponse } from "../../src/scheduler/http/response.ts";

async function serve(routes: readonly Route[]): Promise<number> {
  const server = createServer({ routes });
  onTestFinished(() => server.close());
  return (await server.listen(0, "127.0.0.1")).port;
}

test("of an agent's headers a browser gets only those that describe the data", async () => {
  const said = {
    "Set-Cookie": "a=b",
    "Access-Control-Allow-Origin": "*",
    "Content-Disposition": "attachment",
  };
  const port = await serve([{ method: "GET", path: "/state", handle: () => jsonResponse(200, {}, said) }]);
  const agent = () => ({ host: "127.0.0.1", port });
  const own = await serve(mesosRoutes({ self: () => "here:1", master: () => undefined, agent }));
  const { headers } = await fetch(`http://127.0.0.1:${own}/ui/mesos/agents/S1/state`, { method: "HEAD" });
  expect(Object.keys(said).filter((name) => headers.has(name))).toEqual(["Content-Disposition"]);
});
