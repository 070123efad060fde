import { chmodSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { type ProjectRequest, readProject } from "../../../src/cluster/compose/read-project.ts";
import { composeBin, composeEnv, temporaryProject, whyNoCompose } from "../../support/compose.ts";
import { because } from "../../support/skip-reasons.ts";

const read = (files: Record<string, string>, request: Partial<ProjectRequest> = {}) =>
  readProject({ files: ["compose.yml"], cwd: temporaryProject(files), env: composeEnv, ...request });

/** Returns an environment whose only program is a `docker-compose` with this script. */
function withFakeCompose(script: string) {
  const PATH = temporaryProject({ "docker-compose": `#!/bin/sh\n${script}\n` });
  chmodSync(join(PATH, "docker-compose"), 0o755);
  return { PATH };
}

test.each(["exit 127", "echo 1.29.2"])(
  "the error explains how to install Compose if it is missing or too old (fake docker-compose script: %s)",
  async (script) => {
    await expect(read({ "compose.yml": "" }, { env: withFakeCompose(script) })).rejects.toMatchObject({
      state: "Docker Compose 2 or later is not installed",
      fix: expect.stringContaining("docker-compose-plugin"),
    });
  },
);

test("reading a Compose project from standard input is rejected", async () => {
  await expect(read({ "compose.yml": "" }, { files: ["-"] })).rejects.toThrow("from standard input");
});

test.skipIf(because(whyNoCompose))("Compose's error comes before its warnings", async () => {
  const text = "services: {a: {image: app, command: $UNSET, env_file: missing.env}}";
  await expect(read({ "compose.yml": text })).rejects.toMatchObject({
    state: expect.stringMatching(/^.*missing\.env.*\n.*UNSET/),
  });
});

describe.skipIf(because(whyNoCompose))("reading a project", () => {
  const files = {
    "compose.yml": `
services:
  web:
    image: app
    env_file: web.env
    environment: [PLAIN=a$$b, "URL=db:\${PASSWORD}", PASSWORD, SHELL_VALUE, "DEFAULT=\${NONE:-x}"]
    command: [run, $PASSWORD, $$HOME]
    volumes: [../shared:/shared, /srv:/srv]
    secrets: [key]
    x-provision: {hosts: ["\${DOMAIN}"]}
secrets: {key: {environment: KEY}}`,
    "web.env": "FROM_FILE=1\nPLAIN=overridden\n",
    ".env": `PASSWORD='pa$$word'\nDOMAIN=a.example\nKEY="one\nYQ==\n"\n`,
  };

  test("resolves variables, and records which values are written literally in the Compose file", async () => {
    const { model, origins, variables, warnings } = await read(files, {
      env: { ...composeEnv, SHELL_VALUE: "s" },
    });
    expect(model.services.web).toMatchObject({
      environment: {
        PLAIN: "a$b",
        URL: "db:pa$$word",
        PASSWORD: "pa$$word",
        SHELL_VALUE: "s",
        DEFAULT: "x",
        FROM_FILE: "1",
      },
      command: ["run", "pa$$word", "$HOME"],
      "x-provision": { hosts: ["a.example"] },
    });
    expect(origins.web).toMatchObject({
      literals: ["PLAIN"],
      substituted: { command: ["PASSWORD"] },
      relativeMounts: ["/shared"],
    });
    expect(variables).toEqual({ PASSWORD: "pa$$word", KEY: "one\nYQ==\n" });
    expect(warnings).toEqual([]);
  });

  test("treats no value as literal, and warns, if Compose is too old to print unresolved values", async () => {
    const env = withFakeCompose(
      `case "$*" in *--no-env-resolution*|*--environment*) exit 16;; esac; exec ${composeBin}/docker-compose "$@"`,
    );
    const { model, origins, variables, warnings } = await read(files, { env });
    expect(origins.web?.literals).toEqual([]);
    expect(model.services.web?.["x-provision"]).toEqual({ hosts: ["a.example"] });
    expect(variables.KEY).toBe("one\nYQ==\n");
    expect(warnings).toEqual([expect.stringContaining("upgrade Compose")]);
  });

  test("applies the named overrides, profiles, variable files and project name", async () => {
    const { model } = await read(
      {
        "compose.yml": "services: {web: {image: a}, debug: {image: a, profiles: [debug]}}",
        "live.yml": "services: {web: {image: $IMAGE}}",
        "live.env": "IMAGE=b",
      },
      {
        files: ["compose.yml", "live.yml"],
        profiles: ["debug"],
        envFiles: ["live.env"],
        projectName: "copy",
      },
    );
    expect(model).toMatchObject({ name: "copy", services: { web: { image: "b" }, debug: {} } });
  });

  test("warns of an unset variable and of an override file that was not named", async () => {
    const { warnings } = await read({
      "compose.yml": "{version: '3', services: {web: {image: a$TAG}}}",
      "compose.override.yml": "",
    });
    expect(warnings).toEqual([
      'The "TAG" variable is not set. Defaulting to a blank string.',
      expect.stringContaining("compose.override.yml is not applied"),
    ]);
  });

  test.each([
    ["PASSWORD=hunter2", "invalid containerPort"],
    ['PASSWORD="hunter2', "unterminated quoted value"],
    ["PASS!WORD=hunter2", "unexpected character"],
    ["PASSWORD=${hunter2", "nvalid template"],
  ])("reports Compose's error for the .env line %s without the value", async (line, problem) => {
    const { state } = await read({
      "compose.yml": "services: {web: {image: a, ports: [$PASSWORD]}}",
      ".env": line,
    }).catch((error) => error);
    expect(state).toContain(problem);
    expect(state).not.toContain("hunter2");
  });
});
