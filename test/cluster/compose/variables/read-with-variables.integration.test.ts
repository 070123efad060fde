// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose's syntax
import { describe, expect, test } from "vitest";
import { readWithVariables } from "../../../../src/cluster/compose/variables/read-with-variables.ts";
import { noVariables } from "../../../../src/scheduler/project-variables.ts";
import { composeEnv, temporaryProject, whyNoCompose } from "../../../support/compose.ts";
import { because } from "../../../support/skip-reasons.ts";

async function read(
  web: object,
  { files = {}, env = {}, top = {}, changes = {}, released = [], ...stored } = {},
) {
  const text = JSON.stringify({ services: { web: { image: "web", ...web } }, ...top });
  const names = [];
  const result = await readWithVariables(
    {
      files: ["compose.yml"],
      cwd: temporaryProject({ "compose.yml": text, ...files }),
      env: { ...composeEnv, ...env },
    },
    {
      changes: new Map(Object.entries(changes)),
      released,
      async fetch({ name, namedBy }) {
        names.push(name, namedBy);
        return {
          id: "/shop",
          release: 1,
          deployed: {},
          ...(stored.deployed ? {} : { variables: noVariables }),
          ...stored,
        };
      },
    },
  );
  return { ...result, names, web: result.project.model.services.web };
}

const deployedWeb = (own: object) => ({
  web: { environment: {}, files: {}, image: "web", command: "", definition: "{}", ...own },
});

describe.skipIf(because(whyNoCompose))("a deploy with stored variables", () => {
  const service = {
    image: "web:${TAG:-latest}",
    env_file: [".env", "web.env"],
    environment: ["URL=pg://app:${PASSWORD:?}@db", "MODE=${MODE:-dev}", "PASSED"],
  };
  const files = {
    ".env": "PASSWORD='p$w \"1'\nMODE=live\nBOTH=first\nTAG=7\n",
    "web.env": "BOTH=second\nOWN=1\n",
  };

  test("gives the same project without the files and the shell, or with empty values", async () => {
    const first = await read(service, { files, env: { PASSED: "shell" } });
    expect(first.web.environment).toMatchObject({
      URL: 'pg://app:p$w "1@db',
      BOTH: "second",
      PASSED: "shell",
    });
    expect([first.names, first.filled]).toEqual([["shop", "directory"], []]);
    const { variables } = first;
    const bare = await read(service, { variables, env: { MODE: "" } });
    expect([bare.web, bare.variables]).toEqual([first.web, variables]);
    expect(bare.filled).toEqual(["BOTH", "MODE", "OWN", "PASSED", "PASSWORD", "TAG"]);
    expect(variables.shaping).toEqual({ TAG: "services.web.image" });
    const partial = await read(service, { variables, files: { "web.env": "OWN=2\n" } });
    expect(partial.web.environment).toEqual({ ...first.web.environment, OWN: "2" });
  });

  test("a missing env_file of which the cluster knows nothing is still an error", async () => {
    await expect(read({ env_file: "web.env" })).rejects.toThrow(/web\.env/);
  });

  test("a stale file undoes neither a set nor an unset, and an unknown value is refused", async () => {
    const web = { env_file: ".env", environment: { A: "${KEY}", B: "${GONE-none}", C: "${URL}" } };
    const files = { ".env": "KEY=old\nGONE=old\nURL=x:${KEY}\n" };
    const { variables } = await read(web, { files, changes: { KEY: "new", GONE: undefined } });
    const stale = await read(web, { files, variables });
    expect(stale.web.environment).toEqual({ A: "new", B: "none", C: "x:new", KEY: "new", URL: "x:new" });
    expect(stale.stale).toEqual(["KEY", "GONE"]);
    const other = { files: { ".env": "KEY=older\n" }, variables };
    await expect(read(web, other)).rejects.toMatchObject({ fix: expect.stringContaining("--set KEY") });
    expect((await read(web, { ...other, released: ["KEY"] })).web.environment.A).toBe("older");
  });

  test("the cluster never supplies a variable that describes this machine", async () => {
    const variables = { ...noVariables, values: { "": { DOCKER_HOST: "tcp://other", PWD: "/other" } } };
    const { web } = await read({ environment: { A: "${DOCKER_HOST:-none}", B: "$PWD" } }, { variables });
    expect(web.environment).toEqual({ A: "none", B: expect.stringMatching(/\/shop$/) });
  });

  test("an included project's variables are stored, unless the projects disagree", async () => {
    const included = JSON.stringify({
      services: { db: { image: "db", environment: { A: "$OWN", B: "$SHARED" } } },
    });
    const given = {
      top: { name: "books", include: ["db/compose.yml"] },
      files: { "db/compose.yml": included },
    };
    const withEnv = { ...given, files: { ...given.files, "db/.env": "OWN=1\nSHARED=2\n" } };
    const { variables, names } = await read({}, withEnv);
    expect(names).toEqual(["books", "file"]);
    const { project } = await read({}, { ...given, variables });
    expect(project.model.services.db.environment).toEqual({ A: "1", B: "2" });
    const web = { environment: { B: "${SHARED:-own}" } };
    const mixed = await read(web, withEnv);
    expect(mixed.web.environment).toEqual({ B: "own" });
    await expect(read(web, { ...given, variables: mixed.variables })).rejects.toThrow(/lacks SHARED/);
  });
});

describe.skipIf(because(whyNoCompose))("a deploy after a release that stored no variables", () => {
  test("recovers them from the values that the services run with", async () => {
    const web = {
      image: "web:${TAG:-latest}",
      command: "serve --pass ${PASS:-dev}",
      env_file: "web.env",
      environment: { URL: "pg://${LOGIN:-app}:${PASSWORD}@db", KEY: "${KEY:-dev}", LEVEL: "${LEVEL:-info}" },
      secrets: ["token"],
    };
    const environment = { URL: "pg://app:p@ss:1@db", KEY: "live", LEVEL: "info", OWN: "file" };
    const deployed = deployedWeb({
      environment,
      image: "web:7",
      command: "serve --pass pw",
      files: { "/run/secrets/token": "t" },
    });
    const result = await read(web, { deployed, top: { secrets: { token: { environment: "TOKEN" } } } });
    expect(result.web).toMatchObject({ environment, image: "web:7", command: ["serve", "--pass", "pw"] });
    expect(result.variables.values).toEqual({
      "": { KEY: "live", PASS: "pw", PASSWORD: "p@ss:1", TAG: "7", TOKEN: "t" },
      "web.env": { OWN: "file" },
    });
  });

  test.each([
    ["two unknowns in one value", { environment: { URL: "${A}:${B}" } }, { environment: { URL: "a:b" } }],
    [
      "a value that cannot be decrypted",
      { environment: { KEY: "${A:-dev}" } },
      { environment: { KEY: null } },
    ],
    ["a variable in another key", { labels: { auth: "${A}" } }, {}],
  ])("refuses %s, until it is given", async (_, web, own) => {
    const deployed = deployedWeb(own);
    await expect(read(web, { deployed })).rejects.toThrow(/this machine lacks A/);
    const { variables } = await read(web, { deployed, changes: { A: "a", B: undefined } });
    expect(variables.values[""]).toEqual({ A: "a" });
  });

  test("accepts a fallback that was in use", async () => {
    const deployed = deployedWeb({ environment: { KEY: "live" }, definition: '{"servicePort":8080}' });
    const { web } = await read({ ports: ["${PORT:-8080}:80"], environment: ["KEY"] }, { deployed });
    expect([web.ports[0].published, web.environment]).toEqual(["8080", { KEY: "live" }]);
  });
});
