// biome-ignore-all lint/suspicious/noTemplateCurlyInString: app files contain them
import { expect, test } from "vitest";
import { readDocuments } from "../../../../src/cluster/operations/apps/app-file.ts";
import { scalarToJson, sourceNodeToPlainData } from "../../../../src/provisioning/parsing/to-plain.ts";

function read(text: string, environment: Record<string, string>): { json: string; warnings: string[] } {
  const warnings: string[] = [];
  const nodes = readDocuments(`id: a\n${text}`, "a.yml", environment, (warning) => warnings.push(warning));
  return { json: JSON.stringify(nodes.map((node) => sourceNodeToPlainData(node, scalarToJson))), warnings };
}

const secret = "env: {URL: {secret: url}}";
const controller = { URL: "db://ci" };

test.each([
  `${secret}\ncmd: run \${URL}`,
  `${secret}\ncmd: run \${URL:-db://local}`,
  `${secret}\nargs: [sh, -c, "run \${URL}"]`,
  `${secret}\npreDeploy: {cmd: "run \${URL}"}`,
  `${secret}\nhealthChecks: [{protocol: COMMAND, command: {value: "run \${URL}"}}]`,
  `apps: [{id: b, cmd: "run \${URL}", ${secret}}]`,
  `run: {cmd: "run \${URL}", ${secret}}`,
  `apps: [{id: b, env: &shared {URL: {secret: url}}}, {id: c, env: {<<: *shared}, cmd: "\${URL}"}]`,
])("the controller's variable never replaces the secret in %j", (text) => {
  const { json, warnings } = read(text, controller);
  expect(json).toBe(read(text, {}).json);
  expect(json).toContain("${URL");
  expect(warnings).toEqual([expect.stringContaining("URL is a secret of the task")]);
  expect(json + warnings).not.toContain("db://ci");
});

test.each([
  [`${secret}\npreDeploy: {args: [run, \${URL}]}`, "no shell expands args"],
  [`jobs: [{id: b, run: {args: ["\${URL}"], ${secret}}}]`, "no shell expands args"],
  ['env: {URL: "db://production"}\ncmd: run ${URL}', "instead of the task's"],
  ['env: {URL: "db://production"}\nargs: ["${URL}"]', "instead of the task's"],
])("%j would not get the task's value, which is an error that shows no value", (text, error) => {
  expect(() => read(text, controller)).toThrow(error);
  expect(() => read(text, controller)).not.toThrow("db://");
});

test("outside a command, this machine's directory is substituted with a warning", () => {
  expect(read("container: {volumes: [{hostPath: ${PWD}/data}]}", { PWD: "/src" })).toEqual({
    json: expect.stringContaining("/src/data"),
    warnings: [expect.stringContaining("from this machine's environment")],
  });
});

test.each([
  'env: {URL: "${URL}"}\ncmd: run ${URL}',
  'env: {URL: "db://ci"}\ncmd: run ${URL}',
  `${secret}\ncmd: run $URL $\${URL}\nlabels: {args: "\${URL}"}`,
  `apps: [{id: b, ${secret}}, {id: c, cmd: "run \${URL}"}]`,
])(
  "a variable is substituted without a warning if it conflicts with none of the app's secrets or env values: %j",
  (text) => {
    expect(read(text, controller)).toEqual({ json: expect.stringContaining("db://ci"), warnings: [] });
  },
);
