/** The talk with the process that calls plugins, with a script in its place. With Ansible: plugins.integration.test.ts. */
import { join } from "node:path";
import { expect, test } from "vitest";
import type { ForeignPlaces } from "../../../src/provisioning/foreign/places.ts";
import { PythonPlugins } from "../../../src/provisioning/foreign/python-plugins.ts";
import type { PluginAnswer, PluginCall } from "../../../src/provisioning/vars/plugins.ts";
import { folderWith } from "../written-files.ts";

/** A call tells it what to ask for; it answers with the reply, and to all else with what it has heard. */
const script = `#!/bin/sh
read -r ids
while read -r line; do
  case $line in
    *'"name": "hostvars"'*) echo '{"number": 1, "asks": "hostvars", "path": ["h"]}';;
    *'"name": "password"'*) echo '{"number": 2, "asks": "password", "at": 0}';;
    *'"name": "command"'*) echo '{"number": 3, "runs": "id", "stdin": "aGk="}';;
    *'"name": "group"'*) echo '{"number": 4, "asks": "inventory"}';;
    *'"name": "last"'*) echo "$last"; exit;;
    *) last="{\\"heard\\": $line}"; echo "$last";;
  esac
done
`;

test("one process answers all calls, and is given what it asks for", () => {
  const dir = folderWith({ python: script, "play/vars_plugins/v.py": "" });
  const places: ForeignPlaces = {
    ansible: dir,
    python: join(dir, "python"),
    collections: [],
    library: [],
    moduleUtils: [],
    varsPlugins: [],
    enabledVarsPlugins: [],
    actionPlugins: [],
    plugins: { filter: [], test: [], lookup: [] },
  };
  const plugins = new PythonPlugins(places, new Set(), [{ id: "prod", password: () => Buffer.from("abc") }]);
  const near = [join(dir, "role"), join(dir, "play")];
  const call = (name: string, hostvars?: PluginCall["hostvars"]): PluginAnswer =>
    plugins.call({ kind: "lookup", name, near, args: [], options: {}, variables: null, hostvars });
  const variables = (of: "group" | "host", inventory: () => string) =>
    plugins.variables({ of, name: "h", folder: dir, near, inventory });

  expect(call("plain")).toMatchObject({ heard: { name: "plain", near: near.toReversed() } });
  expect(call("hostvars", (path) => [...path])).toEqual({ heard: { number: 1, reply: { value: ["h"] } } });
  expect(call("hostvars")).toEqual({ heard: { number: 1, reply: {} } });
  expect(call("password")).toEqual({ heard: { number: 2, reply: { value: "YWJj" } } });

  const command = call("command");
  expect(command).toMatchObject({ onHost: { sh: "id", stdin: Buffer.from("hi") } });
  expect("goOn" in command && command.goOn({ rc: 0 })).toEqual({ heard: { number: 3, reply: { rc: 0 } } });

  const [one, other] = [() => "one", () => "other"];
  expect(variables("group", one)).toEqual({ heard: { number: 4, reply: { value: "one" } } });
  expect([other, one].map((each) => variables("host", each))).toMatchObject(
    [2, 1].map((number) => ({ heard: { args: [dir, "h", number] } })),
  );

  const fails = () => {
    throw new Error("undefined variable");
  };
  expect(() => call("hostvars", fails)).toThrow("undefined variable");
  expect(call("last")).toEqual({ heard: { number: 1, reply: null } });
});
