import { expect, test } from "vitest";
import { restoreLostVolumes } from "../../../../src/cli/commands/cluster/repository-restore.ts";
import { parseOptions } from "../../../../src/cli/options/parse-options.ts";
import { MarathonClient } from "../../../../src/cluster/client/marathon-client.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { databaseApp, useFakeDatabases } from "./fake-databases.ts";

const fake = useFakeDatabases();

async function restore(...ids: string[]) {
  fake.apps = ids.map(databaseApp);
  const io = capturedIo();
  const marathon = new MarathonClient("http://127.0.0.1:1", io.signal);
  const code = await restoreLostVolumes({ marathon, options: parseOptions([], []), io }, []);
  return { code, errors: io.errors() };
}

test("a cluster restore asks once for the databases that the hosts lack", async () => {
  expect((await restore("/shop/db")).code).toBe(0);
  expect(fake.sent).toEqual([]);
  expect((await restore("/shop/db", "/blog/db", "/wiki/db")).code).toBe(0);
  expect(fake.sent).toEqual([["restore", { ids: ["/blog/db", "/wiki/db"] }]]);
});

test("a failure names the command to repeat", async () => {
  const failed = { code: 2, errors: expect.stringMatching(/db restore ID --latest .*: \/blog\/db\n/) };
  fake.outcome = { state: "failed", message: "no backup" };
  expect(await restore("/blog/db")).toEqual(failed);
  fake.databases = { hosts: [] };
  expect(await restore("/blog/db")).toEqual(failed);
});
