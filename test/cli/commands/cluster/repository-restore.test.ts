import { expect, test } from "vitest";
import { restoreLostVolumes } from "../../../../src/cli/commands/cluster/repository-restore.ts";
import { parseOptions } from "../../../../src/cli/options/parse-options.ts";
import type { MarathonClient } from "../../../../src/cluster/client/marathon-client.ts";
import { referenceOf } from "../../../../src/cluster/services/registry.ts";
import { capturedIo } from "../../../support/captured-io.ts";

/** Restores a volume of `app`, which then does not start. Only /shop has a built image. */
async function restore(app: string, hostPaths: object[] = []) {
  const operation = { id: "1", action: "restore", target: `${app}#0`, apps: [app], to: "new" };
  const result = { warning: `${app} cannot start` };
  const web = { id: "/shop/web", labels: { PROVISION_COMPOSE_SERVICE: "web" }, image: referenceOf("ab12") };
  const responses: Record<string, object> = {
    "/v2/apps": { apps: [web] },
    "/v2/volumes": { volumes: [{ set: operation.target, agentId: "old" }], hostPaths },
  };
  const planned: string[] = [];
  const ask = async (path: string, _schema: unknown, { body }) => {
    if (path.endsWith("dryRun=true")) planned.push(body.target);
    return responses[path] ?? { skipped: [], operations: [{ ...operation, state: "succeeded", result }] };
  };
  const io = capturedIo();
  const options = parseOptions([{ long: "json", help: "" }], []);
  const code = await restoreLostVolumes(
    { marathon: { ask } as MarathonClient, options, io },
    ["new"],
    ["same"],
  );
  return { code, errors: io.errors(), planned };
}

test("a project that waits for its built images does not fail the restore, and is named", async () => {
  const { code, errors } = await restore("/shop/proxy");
  expect(code).toBe(0);
  expect(errors).toMatch(/provision app deploy again .*: \/shop\n/);
  expect(errors).not.toContain("warning");
});

test("any other app that does not start on its restored volume fails the restore", async () => {
  expect(await restore("/blog/db")).toMatchObject({
    code: 2,
    errors: expect.stringContaining("warning: /blog/db cannot start"),
  });
});

test("the host paths of a former host are restored, even if a new host has its name", async () => {
  const hostPaths = ["same", "kept"].map((host) => ({ set: `/shop/web@${host}`, host }));
  expect((await restore("/shop/proxy", hostPaths)).planned).toEqual(["/", "/shop/web@same"]);
});
