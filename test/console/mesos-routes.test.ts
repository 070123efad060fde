import { expect, onTestFinished, test } from "vitest";
import { agentOrders } from "../../src/console/agent-orders.ts";
import { mesosRoutes } from "../../src/console/mesos-routes.ts";
import { createServer, type Route } from "../../src/scheduler/http/http-server.ts";
import { jsonResponse, textResponse } from "../../src/scheduler/http/response.ts";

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

test.each([
  ["deactivate", "DEACTIVATE_AGENT", 200, "", 204, ""],
  ["gone", "MARK_AGENT_GONE", 299, "", 204, ""],
  ["reactivate", "REACTIVATE_AGENT", 400, "Unknown agent", 400, "Unknown agent"],
  ["gone", "MARK_AGENT_GONE", 307, "", 503, "The Mesos master refuses it"],
])(
  "the order %s is Mesos's %s, whose %i %j the console hears as %i",
  async (order, type, status, text, heard, words) => {
    const calls: unknown[] = [];
    const handle: Route["handle"] = async (request) => {
      calls.push(JSON.parse(await request.text()));
      return textResponse(status, text);
    };
    const port = await serve([{ method: "POST", path: "/api/v1", handle }]);
    const own = await serve(
      agentOrders({ self: () => "here:1", master: () => ({ host: "127.0.0.1", port }) }),
    );
    const answer = await fetch(`http://127.0.0.1:${own}/ui/mesos/agents/S1/${order}`, { method: "POST" });
    expect([answer.status, await answer.text()]).toEqual([heard, expect.stringContaining(words)]);
    expect(calls).toEqual([{ type, [type.toLowerCase()]: { agent_id: { value: "S1" } } }]);
  },
);
