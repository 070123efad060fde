import { expect, test } from "vitest";
import { ProjectWorld, service, volume } from "../../support/project-world.ts";

const apps = [service("db", [volume("data")])];

test("a project cannot take over the apps or the volumes of a project with another name", async () => {
  const world = new ProjectWorld();
  await world.deploy(apps, "project=shop_");
  await world.failOver();
  for (const query of ["project=shop", "project=shop&dryRun=true"])
    expect(await world.deploy(apps, query)).toMatchObject({
      status: 409,
      body: { message: expect.stringContaining("use --project-name shop_") },
    });
  await world.ask("DELETE /v2/groups/shop");
  world.settle();
  expect((await world.deploy(apps, "project=shop")).status).toBe(409);
  expect((await world.deploy(apps, "project=shop_")).status).toBe(200);
});

test("a group is free again once its apps and volumes are gone", async () => {
  const world = new ProjectWorld();
  await world.deploy(apps, "project=shop_");
  await world.ask("DELETE /v2/groups/shop?wipe=true");
  world.settle();
  expect((await world.deploy(apps, "project=shop")).status).toBe(200);
});

test("a group from an earlier release goes to the first project that is deployed to it, with its instances", async () => {
  const world = new ProjectWorld();
  await world.deploy(apps, "");
  const before = world.instances("/shop/db");
  await world.deploy(apps, "project=shop&dryRun=true");
  expect((await world.deploy(apps, "project=shop_")).status).toBe(200);
  expect(world.instances("/shop/db")).toEqual(before);
  expect((await world.deploy(apps, "project=shop")).status).toBe(409);
});

const marksOf = (text: string) =>
  text.replaceAll(/(\w+):(\w)/g, (_, kind, digit) => `${kind}:${digit.repeat(16)}`);
const laptop = "remote:a,root:a,subdirectory:a,directory:a";

test.each([
  ["a shallow clone", laptop, "directory", "remote:a,subdirectory:a,directory:b", 200],
  ["a copy without a remote", laptop, "directory", "root:a,subdirectory:a,directory:b", 200],
  ["a directory that became a repository", "directory:a", "directory", laptop, 200],
  [
    "a named project that moved in its repository",
    laptop,
    "file",
    "remote:a,subdirectory:b,directory:b",
    200,
  ],
  ["a named project outside Git", laptop, "file", "directory:b", 200],
  ["another repository, on request", laptop, "option", "remote:b,root:b,subdirectory:a,directory:b", 200],
  [
    "another repository from the same template",
    laptop,
    "file",
    "remote:b,root:a,subdirectory:a,directory:b",
    409,
  ],
  [
    "another repository in the same workspace",
    laptop,
    "directory",
    "remote:b,subdirectory:a,directory:a",
    409,
  ],
  ["another directory outside Git", "directory:a", "directory", "directory:b", 409],
])("the origin of %s is checked", async (_, first, namedBy, second, status) => {
  const world = new ProjectWorld();
  await world.deploy(apps, `project=shop&namedBy=directory&marks=${marksOf(first)}`);
  await world.failOver();
  const query = `project=shop&namedBy=${namedBy}&marks=${marksOf(second)}`;
  expect((await world.deploy(apps, query)).status).toBe(status);
});
