import { chmodSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { type ProjectRequest, readProject } from "../../../src/cluster/compose/read-project.ts";
import { composeBin, composeEnv, temporaryProject, whyNoCompose } from "../../support/compose.ts";
import { because } from "../../support/skip-reasons.ts";

const read = (files: Record<string, string | Buffer>, request: Partial<ProjectRequest> = {}) =>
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

describe.skipIf(because(whyNoCompose))("a quoted or interpolated file mode is octal", () => {
  const file = `
services:
  web:
    image: app
    secrets:
      - {source: key, target: quoted, mode: "0440"}
      - {source: key, target: plain, mode: 0400}
    configs: [{source: site, mode: "\${MODE:-0555}"}]
secrets: {key: {environment: PATH}}
configs: {site: {content: text}}`;
  /** Prints the modes as Compose 2.26 does. */
  const decimalModes = `PATH=/usr/bin:/bin; ${composeBin}/docker-compose "$@" |
sed -E 's/("mode": )"0400"/\\1256/; s/("mode": )"0([0-7]+)"/\\1\\2/'`;

  test.each([
    ["in this Compose", () => composeEnv],
    ["in a Compose that reads it as decimal", () => withFakeCompose(decimalModes)],
  ])("%s", async (_, env) => {
    const { secrets, configs } = (await read({ "compose.yml": file }, { env: env() })).model.services.web;
    const modes = [...secrets, ...configs].map(({ mode }) => mode.toString(8).padStart(4, "0"));
    expect(modes).toEqual(["0440", "0400", "0555"]);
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
      substitutions: [{ key: "command", variable: "PASSWORD", value: "pa$$word" }],
      mounts: { "/shared": { isRelative: true }, "/srv": { isRelative: false } },
    });
    expect(variables).toEqual({ PASSWORD: "pa$$word", KEY: "one\nYQ==\n" });
    expect(warnings).toEqual([]);
  });

  test("gives the same result if Compose is too old to print unresolved values or its environment", async () => {
    const env = withFakeCompose(
      `case "$*" in *--no-env-resolution*|*--environment*) exit 16;; esac; exec ${composeBin}/docker-compose "$@"`,
    );
    const request = { files: ["compose.yml"], cwd: temporaryProject(files) };
    expect(await readProject({ ...request, env })).toEqual(
      await readProject({ ...request, env: composeEnv }),
    );
  });

  test("finds the literals through include, extends, anchors, override files and their tags", async () => {
    const { origins } = await read(
      {
        "compose.yml": `
include: ["\${PART:-part}/compose.yml"]
x-shared: &shared {ANCHORED: 1, SHADOWED: 1}
services:
  web:
    extends: {file: base/base.yml, service: base}
    environment: {<<: *shared, SHADOWED: $V, OVERRIDDEN: 1}
  reset: {image: a, environment: [V=1], env_file: .env}
  replaced: {image: a, environment: [V=1], env_file: .env}`,
        "live.yml": `
services:
  web: {environment: [OVERRIDDEN=$V, ADDED=1]}
  reset: {environment: !reset null}
  replaced: {environment: !override {NEW: 1}}`,
        "base/base.yml":
          "services: {base: {extends: root, environment: [BASE=1]}, root: {image: a, environment: [ROOT=1]}}",
        "part/compose.yml": "services: {part: {image: a, environment: [OWN=1, V]}}",
        ".env": "V=hunter2",
      },
      { files: ["compose.yml", "live.yml"] },
    );
    expect(Object.entries(origins).map(([name, { literals }]) => [name, ...literals])).toEqual([
      ["part", "OWN"],
      ["replaced", "NEW"],
      ["reset"],
      ["web", "ROOT", "BASE", "ANCHORED", "ADDED"],
    ]);
  });

  test("leaves a remote file to Compose, and reports why if Compose cannot print it as written", async () => {
    const readRemote = (script: string) =>
      read(files, {
        files: ["remote.yml"],
        env: withFakeCompose(
          `${script}\n[ "$1" = --file=remote.yml ] && shift && set -- --file=compose.yml "$@"\nexec ${composeBin}/docker-compose "$@"`,
        ),
      });
    const answer = (command: string) => `case "$*" in *--no-interpolate*) ${command};; esac`;
    const printed = await readRemote(
      answer(`echo '{"services": {"web": {"environment": ["PLAIN=a"]}}}'; exit`),
    );
    expect(printed).toMatchObject({ origins: { web: { literals: ["PLAIN"] } }, warnings: [] });
    expect(await readRemote(answer("echo too many colons >&2; exit 1"))).toMatchObject({
      origins: { web: { literals: [] } },
      warnings: [expect.stringContaining("too many colons")],
    });
  });

  test("reads a mount whose source is a variable with a default", async () => {
    const { origins, warnings } = await read({
      "compose.yml": `services: {web: {image: a, environment: [A=1], volumes: ['\${CONF:-../x}:/y/:ro,z']}}`,
    });
    expect(origins.web).toMatchObject({
      literals: ["A"],
      mounts: { "/y": { isRelative: true, options: ["ro", "z"] } },
    });
    expect(warnings).toEqual([]);
  });

  test("reads an SSH key with a path, which Compose cannot print as JSON", async () => {
    const { model } = await read({ "compose.yml": "services: {web: {build: {ssh: [default=/keys/id]}}}" });
    expect(model.services.web?.build?.ssh).toEqual(["default=/keys/id"]);
  });

  test("merges x-provision across files, whether or not Compose does", async () => {
    const { model } = await read(
      {
        "compose.yml": `
x-provision: {drain: 1}
services: {web: {image: a, x-provision: {hosts: [a], data: [a], canary: {instances: 2}, labels: {A: $$1, B: 1}}}}`,
        "live.yml": `
x-provision: {deadline: 2}
services: {web: {x-provision: {hosts: ["\${HOST:-b}"], data: !override [b], canary: !reset null, labels: {B: 2}}}}`,
      },
      { files: ["compose.yml", "live.yml"] },
    );
    expect(model["x-provision"]).toEqual({ drain: 1, deadline: 2 });
    expect(model.services.web?.["x-provision"]).toEqual({
      hosts: ["a", "b"],
      data: ["b"],
      labels: { A: "$1", B: 2 },
    });
  });

  test.each([
    ["", /^\.env:2: .*single quotes/],
    [", ports: [none]", /.\n\.env:2: /],
  ])(
    "names the line of a value with a stray $, and not the text after it (more keys: '%s')",
    async (keys, message) => {
      const text = await read({
        "compose.yml": `services: {web: {image: a, env_file: .env${keys}}}`,
        ".env": "A=1\nPASSWORD=ab$hunter2\n",
      }).then(
        () => "accepted",
        ({ state }) => state,
      );
      expect(text).toMatch(message);
      expect(text).not.toContain("hunter2");
    },
  );

  test("warns of a value in an env_file that is not UTF-8, but not of a comment", async () => {
    const reading = read({
      "compose.yml": "services: {web: {image: a, env_file: [{path: web.env}]}}",
      "web.env": Buffer.from("# café\nPASSWORD=café\n", "latin1"),
    });
    await expect(reading).rejects.toMatchObject({ state: expect.stringMatching(/^web\.env:2: .*not UTF-8/) });
  });

  test("reads a Compose file in UTF-16", async () => {
    const text = "\ufeffservices: {web: {image: a, environment: [A=1]}}";
    const { origins } = await read({ "compose.yml": Buffer.from(text, "utf16le") });
    expect(origins.web?.literals).toEqual(["A"]);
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
    ["PASSWORD=hunter2", "nvalid containerPort"],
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
