import { expect, test } from "vitest";
import { reportLeftovers } from "../../../../src/cli/commands/apps/app-leftovers.ts";
import { planDatabases } from "../../../../src/cli/commands/databases/deploy-databases.ts";
import { parseOptions } from "../../../../src/cli/options/parse-options.ts";
import { type App, MarathonClient } from "../../../../src/cluster/client/marathon-client.ts";
import type { Translation } from "../../../../src/cluster/compose/translation.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { databaseApp, useFakeDatabases } from "./fake-databases.ts";

const fake = useFakeDatabases();
const definition = { name: "blog", owner: "blog", password: "secret" };

function context() {
  const io = capturedIo({});
  const options = parseOptions([{ long: "group", help: "" }], ["--group"]);
  return { marathon: new MarathonClient("http://127.0.0.1:1", io.signal), options, words: [], io };
}

function plan(
  id: string,
  { apps = [] as object[], volumes = [] as string[], majorVersion = 17, isMarked = true } = {},
) {
  const databaseServices = isMarked
    ? [{ ...definition, id, service: "db", volumes: ["pg"], majorVersion }]
    : [];
  const translation = { databaseServices, group: { apps: [{ id }] } } as unknown as Translation;
  return planDatabases(context(), translation, { paths: new Map(), apps: apps as App[], volumes });
}

test("a new database is checked first, and created only when the plan is applied", async () => {
  const { apply, warnings } = await plan("/blog/db");
  expect([warnings, fake.sent]).toEqual([[], [["create", { ...definition, id: "/blog/db", dryRun: true }]]]);
  await apply();
  expect(fake.sent.slice(1)).toEqual([["create", { ...definition, id: "/blog/db", dryRun: false }]]);
});

test("a redeploy sends only the dry run", async () => {
  await (await plan("/shop/db", { apps: [databaseApp("/shop/db")] })).apply();
  expect(fake.sent).toEqual([["create", expect.objectContaining({ dryRun: true })]]);
});

test("refuses another major version, a lost database, a container with data, and a cluster without hosts", async () => {
  const fixOf = (planned: Promise<unknown>) => planned.catch(({ fix }) => fix);
  expect(await fixOf(plan("/blog/db", { majorVersion: 16 }))).toContain("postgres:17");
  expect(await fixOf(plan("/blog/db", { apps: [databaseApp("/blog/db")] }))).toContain(
    "db restore /blog/db --latest",
  );
  const volumes = [{ containerPath: "/var/lib/postgresql/data", mode: "RW", groupVolume: { name: "pg" } }];
  const container = {
    ...databaseApp("/blog/db"),
    labels: {},
    container: { type: "DOCKER", docker: { image: "postgres" }, volumes },
  };
  expect(await fixOf(plan("/blog/db", { apps: [container] }))).toBe("provision db import /blog/db");
  fake.databases = { hosts: [] };
  expect(await fixOf(plan("/blog/db"))).toContain("[cluster_databases]");
});

test("warns if data would be left in a volume or on the database hosts", async () => {
  expect((await plan("/blog/db", { volumes: ["pg"] })).warnings).toEqual([
    expect.stringContaining("the volume pg exists"),
  ]);
  const unmarked = await plan("/shop/db", { apps: [databaseApp("/shop/db")], isMarked: false });
  expect(unmarked.warnings).toEqual([expect.stringContaining("without the database's data")]);
});

test("app destroy says that the database is kept", async () => {
  const call = context();
  await reportLeftovers(call, "/shop");
  await reportLeftovers(call, "/sh");
  expect(call.io.output().match(/The database shop was kept/g)).toHaveLength(1);
});
