import { expect, test } from "vitest";
import { mesosForUsers, requireAdmin } from "../../src/console/mesos-for-users.ts";
import type { Route } from "../../src/scheduler/http/http-server.ts";
import type { HttpRequest } from "../../src/scheduler/http/request.ts";
import { emptyResponse } from "../../src/scheduler/http/response.ts";
import type { User } from "../../src/scheduler/http/users.ts";

const users: Readonly<Record<string, User | undefined>> = {
  "a host": undefined,
  admin: { name: "a", rights: "admin", groups: ["/"] },
  deployer: { name: "d", rights: "deploy", groups: ["/"] },
  shop: { name: "s", rights: "deploy", groups: ["/shop"] },
};
const files = "/ui/mesos/agents/:agent/files/read";
const sandbox = (task: string) => `/frameworks/F/executors/${task}.1234/runs/latest/stdout`;

test.each([
  ["GET", "/ui/console.js", "", "a host, admin, deployer, shop"],
  ["POST", "/ui/marathon/v2/*rest", "", "a host, admin, deployer, shop"],
  ["POST", "/teardown", "", "a host, admin"],
  ["*", "/api/v1", "", "a host, admin, deployer"],
  ["POST", "/api/v1/scheduler", "", "a host, admin"],
  ["GET", "/state", sandbox("shop_web"), "a host, admin, deployer"],
  ["GET", files, sandbox("shop_team_web"), "a host, admin, deployer, shop"],
  ["GET", files, sandbox("shopping_web"), "a host, admin, deployer"],
  ["GET", files, `/x${sandbox("shop_web")}`, "a host, admin, deployer"],
  ["GET", files, "/slave/log", "a host, admin, deployer"],
])("%s %s %s is for %s", (method, path, file, allowed) => {
  const [route] = mesosForUsers([{ method, path, handle: () => emptyResponse(200) } as Route]);
  const query = new URLSearchParams({ path: file });
  for (const [name, user] of Object.entries(users)) {
    const ask = () => route?.handle({ user, query } as unknown as HttpRequest);
    if (allowed.split(", ").includes(name)) expect(ask(), name).toMatchObject({ status: 200 });
    else expect(ask, name).toThrow(expect.objectContaining({ status: 403 }));
  }
});

test("what takes the right of an admin is done for admins, and for hosts, which are no persons", () => {
  for (const name of ["a host", "admin"]) expect(() => requireAdmin(users[name])).not.toThrow();
  expect(() => requireAdmin(users["deployer"])).toThrow('d may not do this: it takes the right "admin"');
});
