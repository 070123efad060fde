// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose's syntax
import { expect, test } from "vitest";
import { readProject } from "../../../../src/cluster/compose/read-project.ts";
import { interpolate } from "../../../../src/cluster/compose/variables/interpolate.ts";
import { composeEnv, temporaryProject, whyNoCompose } from "../../../support/compose.ts";
import { because } from "../../../support/skip-reasons.ts";

const values = { SET: "a$b ${SET} $& '\"\\", EMPTY: "" };
const templates = ["SET", "EMPTY", "UNSET"].flatMap((name) => [
  `$${name}`,
  `x$${name}.y$$${name}`,
  `<\${${name}}>`,
  ...[":-", "-", ":+", "+"].flatMap((sign) => [
    `\${${name}${sign}other}z`,
    `\${${name}${sign}\${UNSET:-\${SET}}!}`,
  ]),
]);

test.skipIf(because(whyNoCompose))("every form gives the same text as in Docker Compose", async () => {
  const environment = Object.fromEntries(
    [...templates, "${SET:?no}", "${EMPTY?no}"].map((text, at) => [`K${at}`, text]),
  );
  const cwd = temporaryProject({
    "compose.yml": JSON.stringify({ services: { a: { image: "a", environment } } }),
  });
  const { model } = await readProject({ files: ["compose.yml"], cwd, env: { ...composeEnv, ...values } });
  const ours = Object.entries(environment).map(([key, text]) => [key, interpolate(text, values)]);
  expect(Object.fromEntries(ours)).toEqual(model.services.a.environment);
});

test("a required variable that is missing gives no text", () => {
  const required = ["${UNSET?}", "a${EMPTY:?why}", "${SET}${UNSET:?why}", "toString ${toString?}"];
  expect(required.map((text) => interpolate(text, values))).toEqual(required.map(() => undefined));
});
