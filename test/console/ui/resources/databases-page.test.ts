// @vitest-environment happy-dom
import { expect, test } from "vitest";
import { databaseView, replica } from "../../../support/database-views.ts";
import { linkOf, now, visit, waitForRows, waitForText } from "../page-driver.ts";
import { app } from "../response-builders.ts";

test("shows the primary, each replica's lag, the recovery window and the databases", async () => {
  const replicas = [replica("d2", { lagBytes: 2048, lagSeconds: 3 })];
  const backups = { window: { from: now - 86_400_000, to: now } };
  const view = databaseView({ dead: ["d3"], primary: { replicas, backups } });
  await visit({ at: "#/databases", answers: { "/v2/databases": view } });
  await waitForRows("Database hosts", [
    ["d1", "primary", "", "50 GB"],
    ["d2", "synchronous replica", "2 kB, 3 s", "50 GB"],
    ["d3", "not responding", "", ""],
  ]);
  await waitForRows("Databases", [["/shop/db", "shop", "8 MB", ""]]);
  await waitForText("Recovery window: 2026-02-28 12:00:00 UTC to 2026-03-01 12:00:00 UTC.");
  expect(await linkOf("Databases")).toBe("#/databases");
});

test("the menu has no entry without database hosts", async () => {
  await visit({ at: "#/databases", answers: { "/v2/databases": { hosts: [] } } });
  await waitForText("The cluster has no database hosts.");
  expect(document.querySelector("header")?.textContent).not.toContain("Databases");
});

test("a database app's page links to its database", async () => {
  const answers = {
    "/v2/apps/shop/db": { app: app("/shop/db", { labels: { PROVISION_DATABASE: "postgres" } }) },
  };
  await visit({ at: "#/app/shop/db", answers });
  expect(await linkOf("replicated database")).toBe("#/databases?search=%2Fshop%2Fdb");
});
