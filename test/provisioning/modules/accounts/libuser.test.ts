import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { type FakeResults, planModule, scriptPrints, scriptsIn } from "../run-module.ts";

const central = { "user ann": { exists: true, uid: 7 }, "group ann": { exists: true, gid: 7 } };
const unlisted = scriptPrints("libuser");
const listed = { ...central, ...scriptPrints("libuser", "listed") };

test.each<[string, JsonObject, FakeResults, string[]]>([
  [
    "user",
    { system: true, groups: "adm", expires: 86_400 },
    scriptPrints("libuser", "own-group"),
    ["luseradd -n -r ann", "usermod -G adm -e 1970-01-02 ann", expect.stringContaining("sh ann /home/ann")],
  ],
  ["user", {}, { ...central, ...unlisted }, ["luseradd ann"]],
  ["user", { state: "absent" }, { ...central, ...unlisted }, []],
  ["user", { create_home: false }, listed, []],
  ["user", {}, scriptPrints(), ["useradd -m ann"]],
  [
    "user",
    { home: "/h" },
    { ...scriptPrints("libuser", "home"), "path /": { type: "directory" } },
    ["luseradd -d /h -M ann"],
  ],
  ["user", { umask: "27" }, unlisted, ["useradd -m -K UMASK=27 ann"]],
  ["group", { system: true }, { ...central, ...unlisted }, ["lgroupadd -r ann"]],
  ["group", {}, listed, []],
  ["group", {}, scriptPrints(), ["groupadd ann"]],
])(
  "the %s module with local: true and the arguments %j, given the host state %j, runs %j",
  async (name, args, answers, wanted) => {
    const { plan } = await planModule(name, { name: "ann", local: true, ...args }, answers);
    const changes = plan.steps.filter(({ why }) => !why.startsWith("look up"));
    expect(changes.map((step) => step.do === "run" && step.argv.join(" "))).toEqual(wanted);
  },
);

test.each(["user", "group"])("%s checks for libuser only with local: true", async (name) => {
  for (const local of [true, false]) {
    const { questions } = await planModule(name, { name: "ann", local });
    expect(scriptsIn(questions).some(({ sh }) => sh.includes("luseradd"))).toBe(local);
  }
});
