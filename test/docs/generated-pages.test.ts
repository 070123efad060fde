import { expect, test } from "vitest";
import { settings } from "../../src/cluster/operations/inventory/settings.ts";
import { commandsPage } from "./commands-page.ts";
import { composePage } from "./compose-page.ts";
import { defaultsOf, roles, roleVariablesPage, variablesOf } from "./role-variables-page.ts";

const variables = roles.flatMap(variablesOf);

test("commands.md matches the CLI's help (vitest -u regenerates it)", async () => {
  await expect(await commandsPage()).toMatchFileSnapshot("../../docs/reference/commands.md");
});

test("compose.md matches the code's list of supported and unsupported Compose keys (vitest -u regenerates it)", async () => {
  await expect(composePage()).toMatchFileSnapshot("../../docs/reference/compose.md");
});

test("role-variables.md matches the roles (vitest -u regenerates it)", async () => {
  await expect(roleVariablesPage()).toMatchFileSnapshot("../../docs/reference/role-variables.md");
});

test("every role variable is described in exactly one role README", () => {
  // marathon_public_api_host has no default, and its own check.
  const defined = new Set(
    [settings, { marathon_public_api_host: "" }, ...roles.map(defaultsOf)].flatMap((each) =>
      Object.keys(each),
    ),
  );
  expect(variables.map(({ name }) => name).toSorted()).toEqual([...defined].toSorted());
});

test("role READMEs show the actual defaults", () => {
  const literals = variables.filter(({ literalDefault }) => literalDefault !== undefined);
  expect(literals).not.toEqual([]);
  expect(literals.filter((each) => each.documentedDefault !== each.literalDefault)).toEqual([]);
});
