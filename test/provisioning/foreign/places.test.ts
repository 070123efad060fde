import { homedir } from "node:os";
import { expect, test } from "vitest";
import { foreignPlaces } from "../../../src/provisioning/foreign/places.ts";
import { folderWith } from "../written-files.ts";

function placesOf(folders: (name: string) => string[], enabledVarsPlugins: string[]) {
  const own = folderWith({
    "lib/python3.12/site-packages/ansible/module_utils/basic.py": "",
    "bin/python3": "",
  });
  const configured = {
    collectionsPath: folders("collections"),
    library: folders("plugins/modules"),
    moduleUtils: folders("plugins/module_utils"),
    varsPlugins: folders("plugins/vars"),
    actionPlugins: folders("plugins/action"),
    enabledVarsPlugins,
    plugins: {
      filter: folders("plugins/filter"),
      test: folders("plugins/test"),
      lookup: folders("plugins/lookup"),
    },
  };
  return { own, places: foreignPlaces(configured, { VIRTUAL_ENV: own }) };
}

test.each([
  ["the usual ones where none is set", [], [`${homedir()}/.ansible`, "/usr/share/ansible"]],
  ["only those that are set", ["/set"], ["/set"]],
])("folders are %s, and the installed collections come last", (_what, given, roots) => {
  const others = ["my_host_group_vars", "host_group_vars_too"];
  const { own, places } = placesOf(
    (name) => given.map((root) => `${root}/${name}`),
    ["host_group_vars", "ansible.builtin.host_group_vars", ...others],
  );
  const under = (name: string) => roots.map((root) => `${root}/${name}`);
  expect(places).toEqual({
    ansible: `${own}/lib/python3.12/site-packages/ansible`,
    python: `${own}/bin/python3`,
    collections: [
      ...under("collections/ansible_collections"),
      `${own}/lib/python3.12/site-packages/ansible_collections`,
    ],
    library: under("plugins/modules"),
    moduleUtils: under("plugins/module_utils"),
    varsPlugins: under("plugins/vars"),
    actionPlugins: under("plugins/action"),
    enabledVarsPlugins: others,
    plugins: {
      filter: under("plugins/filter"),
      test: under("plugins/test"),
      lookup: under("plugins/lookup"),
    },
  });
});

test("a path of collections may name ansible_collections itself", () => {
  expect(placesOf(() => ["/a/ansible_collections"], []).places.collections[0]).toBe("/a/ansible_collections");
});
