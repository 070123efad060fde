/** Cases in which an rpm query is not enough for the dnf module. */
import { expect, test } from "vitest";
import { planModule, scriptPrints } from "../run-module.ts";

test("with allowerasing, a name that another package provides is checked further instead of counting as installed", async () => {
  const { plan } = await planModule("dnf", { name: "curl", allowerasing: true }, scriptPrints("some"));
  expect(plan).toMatchObject({ steps: [], again: true });
});

test("state absent never removes a package that merely provides the requested name", async () => {
  const { plan } = await planModule("dnf", { name: "curl", state: "absent" }, scriptPrints("some"));
  expect(plan.fail).toContain("requires Ansible's module");
});

test("an rpm database that cannot be opened is not treated as empty", async () => {
  const said = { stdout: "no\n", stderr: "error: cannot open Packages database in /var/lib/rpm\n" };
  const { plan } = await planModule("dnf", { name: "a", state: "absent" }, { "script 0": said });
  expect(plan.fail).toContain("cannot open");
});
