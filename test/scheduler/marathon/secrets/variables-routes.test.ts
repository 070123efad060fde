import { expect, test } from "vitest";
import { variablesSecretOf } from "../../../../src/scheduler/marathon/core/projects/variables.ts";
import { neededSecrets } from "../../../../src/scheduler/marathon/secrets/secret-retention.ts";
import { variablesRoutes } from "../../../../src/scheduler/marathon/secrets/variables-routes.ts";
import { noVariables } from "../../../../src/scheduler/project-variables.ts";
import { ProjectWorld, service } from "../support/project-world.ts";

const secret = (digit: number) => `shop/auto/variables-${`${digit}`.repeat(32)}`;
const apps = [service("web", [])];
const stored = { ...noVariables, values: { "": { KEY: "hunter2" } } };

async function deployed() {
  const world = new ProjectWorld();
  await world.deploy(apps, `project=shop&variables=${secret(1)}`);
  return world;
}

function ask({ state }: ProjectWorld, method: string, user: object) {
  const secrets = () => ({ read: () => Buffer.from(JSON.stringify(stored)) });
  const route = variablesRoutes({ state: () => state, secrets }).find((one) => one.method === method);
  const request = { params: { id: "shop" }, query: { get: () => undefined }, user: { name: "u", ...user } };
  return JSON.stringify(route.handle(request), (_, value) =>
    value?.type === "Buffer" ? `${Buffer.from(value)}` : value,
  );
}

test("only a user who may deploy the whole project gets its values", async () => {
  const world = await deployed();
  expect(ask(world, "POST", { rights: "deploy", groups: ["/shop"] })).toContain("hunter2");
  expect(() => ask(world, "POST", { rights: "read", groups: ["/"] })).toThrow(/"deploy" right/);
  for (const method of ["GET", "POST"])
    for (const group of ["/blog", "/shop/web"])
      expect(() => ask(world, method, { rights: "deploy", groups: [group] })).toThrow(
        /only use variables within/,
      );
  const listed = ask(world, "GET", { rights: "read", groups: ["/shop"] });
  expect([listed.includes("KEY"), listed.includes("hunter2")]).toEqual([true, false]);
});

test("a deploy that read the variables before an env set cannot undo it", async () => {
  const world = await deployed();
  await world.deploy(apps, `variables=${secret(2)}&afterRelease=1&changedVariables=KEY`);
  await world.failOver();
  expect((await world.deploy(apps, `project=shop&variables=${secret(1)}&afterRelease=1`)).status).toBe(409);
  expect(variablesSecretOf(world.state, "/shop")).toBe(secret(2));
});

test("an env set cannot undo a deploy, but two deploys may overlap", async () => {
  const world = await deployed();
  const query = `variables=${secret(2)}&afterRelease=1`;
  await world.deploy([...apps, service("a", [])], `project=shop&${query}`);
  expect((await world.deploy(apps, `${query}&changedVariables=KEY`)).status).toBe(409);
  expect((await world.deploy(apps, `project=shop&${query}`)).status).toBe(200);
});

test("a rollback restores variables that no service uses, and they are kept for it", async () => {
  const world = await deployed();
  await world.deploy(apps, `variables=${secret(2)}&afterRelease=1&changedVariables=NEXT`);
  expect([1, 2, 3].map(secret).map(neededSecrets(world.state, [], 0))).toEqual([true, true, false]);
  expect((await world.ask("POST /v2/releases/shop")).status).toBe(200);
  expect(variablesSecretOf(world.state, "/shop")).toBe(secret(1));
});

test("a change of the group from elsewhere keeps the variables, and another group's are refused", async () => {
  const world = await deployed();
  await world.deploy([...apps, service("a", [])], "");
  expect(variablesSecretOf(world.state, "/shop")).toBe(secret(1));
  expect((await world.deploy(apps, `variables=${secret(1).replace("shop", "blog")}`)).status).toBe(400);
});
