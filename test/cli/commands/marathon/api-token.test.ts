import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { withoutToken } from "../../../../src/cli/commands/marathon/api-token.ts";
import { credentialsIn } from "../../../../src/scheduler/http/access/passwords.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { runInProcess } from "../../../support/run-in-process.ts";

async function serverWith(status: number, headers = {}) {
  const logins: unknown[] = [];
  const server = createServer((request, response) => {
    logins.push(credentialsIn(request.headers.authorization));
    response.writeHead(status, headers).end('{"message":"Denied"}');
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return { logins, host: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const list = (url: string, token: string, command = "app") =>
  runInProcess(tmpdir(), [command, "list"], { PROVISION_MARATHON_URL: url, PROVISION_TOKEN: token });

test.each(["app", "job", "secret", "volume", "alert", "db"])("%s logs in with the token", async (command) => {
  const { host, logins } = await serverWith(401);
  const { code, errors } = await list(`http://${host}`, "ci~shop.s3cret\n", command);
  expect(logins[0]).toEqual({ name: "ci.shop", password: "s3cret" });
  expect([code, errors]).toEqual([
    1,
    expect.stringContaining("set PROVISION_TOKEN to the user's current token"),
  ]);
  expect(errors).not.toContain("s3cret");
});

test("a blocked address is told to wait", async () => {
  const { host } = await serverWith(429);
  expect((await list(`http://${host}`, "ci.a")).errors).toContain("wait ten seconds");
});

test("credentials in the URL take precedence, with a warning", async () => {
  const { host, logins } = await serverWith(401);
  expect((await list(`http://ann:pw@${host}`, "ci.a")).errors).toContain("PROVISION_TOKEN is not used");
  expect(logins).toEqual([{ name: "ann", password: "pw" }]);
});

test.each([
  ["http://deploy.invalid", "ci.s3cret", "use https://deploy.invalid"],
  ["http://127.0.0.1.invalid", "ci.s3cret", "would expose the token"],
  ["https://deploy.invalid", "s3cret", "does not hold a token"],
])("%s with the token %s is rejected before connecting", async (url, token, message) => {
  const { code, errors } = await list(url, token);
  expect([code, errors]).toEqual([1, expect.stringContaining(message)]);
  expect(errors).not.toContain("s3cret");
});

test("a redirect is not followed", async () => {
  const other = await serverWith(200);
  const { host } = await serverWith(307, { Location: `http://${other.host}/v2/apps` });
  expect((await list(`http://${host}`, "ci.a")).errors).toContain("responded with a redirect");
  expect(other.logins).toEqual([]);
});

test("a token is hidden from files and child processes, but a project's own value is not", () => {
  vi.stubEnv("PROVISION_TOKEN", "ci.a");
  const envOf = (token: string) =>
    withoutToken(capturedIo({ env: { PROVISION_TOKEN: token, TAG: "1" } })).env;
  expect(envOf("mine")).toEqual({ PROVISION_TOKEN: "mine", TAG: "1" });
  expect(envOf("ci.a")).toEqual({ TAG: "1" });
  expect(process.env.PROVISION_TOKEN).toBeUndefined();
});
