// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose's syntax
/** Secrets outside `environment`, as the real Compose substitutes them and as the agent puts them back. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { readProject } from "../../../src/cluster/compose/read-project.ts";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import { problemText } from "../../../src/cluster/compose/translation.ts";
import { fillCommand } from "../../../src/scheduler/mesos/protocol/secret-placeholders.ts";
import { composeEnv, whyNoCompose } from "../../support/compose.ts";
import { because } from "../../support/skip-reasons.ts";

const password = "91fe04ab77c3d25e";
const hidden = "{{secret:DB_PASSWORD}}";

async function translate(service: object, variables: Record<string, string> = {}, top: object = {}) {
  const cwd = mkdtempSync(join(tmpdir(), "provision-conceal-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const content = { name: "shop", services: { web: { image: "app:1", ...service } }, ...top };
  writeFileSync(join(cwd, "compose.yml"), JSON.stringify(content));
  writeFileSync(join(cwd, ".env"), `DB_PASSWORD=${password}\n`);
  const project = await readProject({
    files: ["compose.yml"],
    cwd,
    env: { HOME: cwd, ...composeEnv, ...variables },
  });
  const { group, values, problems } = translateProject(project, { paths: new Map() });
  const app = JSON.parse(JSON.stringify(group.apps[0]));
  const stored = Object.entries<{ secret: string }>(app.env ?? {}).map(
    ([name, { secret }]): [string, string] => [
      name,
      `${values.find(({ placeholder }) => placeholder === app.secrets[secret].source)?.value}`,
    ],
  );
  return {
    app,
    text: JSON.stringify(app),
    problems: problems.map((one) => `${one.severity} ${problemText(one)}`),
    command: project.model.services["web"]?.command,
    onAgent: fillCommand({ arguments: app.args }, new Map(stored)).arguments,
  };
}

describe.skipIf(because(whyNoCompose))("a substituted secret", () => {
  test("is in no field of the app", async () => {
    const { app, text, problems } = await translate(
      {
        entrypoint: ["run", "-p${DB_PASSWORD}"],
        command: "serve --requirepass $DB_PASSWORD --workers ${WORKERS} --user ${DB_USER}",
        healthcheck: { test: "ping -a '${DB_PASSWORD}' $$HOME" },
        labels: { auth: "a:${DB_PASSWORD}" },
        annotations: ["auth=${DB_PASSWORD}"],
        logging: { driver: "splunk", options: { "splunk-token": "${DB_PASSWORD}" } },
        configs: ["settings"],
        volumes: ["share:/mnt"],
        "x-provision": { labels: { PROVISION_BACKUP_COMMAND: "save -a ${DB_PASSWORD}" } },
      },
      { WORKERS: "4", DB_USER: "shop" },
      {
        configs: { settings: { content: "password ${DB_PASSWORD}" } },
        volumes: {
          share: { driver_opts: { type: "cifs", device: "//nas/a", o: "user=a,password=${DB_PASSWORD}" } },
        },
      },
    );
    expect(text).not.toContain(password);
    expect(problems.join()).not.toContain("DB_PASSWORD");
    expect(app.args).toEqual([
      `-p${hidden}`,
      "serve",
      "--requirepass",
      hidden,
      "--workers",
      "4",
      "--user",
      "shop",
    ]);
    expect(app.healthChecks[0].command).toEqual({ value: `ping -a '${hidden}' $HOME` });
    expect(Object.keys(app.env)).toEqual([hidden]);
    for (const part of ["auth=a:", "splunk-token=", "user=a,password=", "save -a "])
      expect(text).toContain(part + hidden);
  });

  test.each([
    [
      "that Compose splits",
      "serve ${X}",
      "--login 'ann s3cret'",
      ["serve", "{{secret:X}}", "{{secret:X.2}}"],
    ],
    ["that Compose unquotes", "serve --pass=${X}", "s3\\cret", ["serve", "{{secret:X}}"]],
    [
      "with special characters",
      ["serve", "a=${X}"],
      "$& $(id) `id`\n{{secret:X}}",
      ["serve", "a={{secret:X.2}}"],
    ],
    [
      "that the file also has as a word",
      "redis redis-cli -a ${X}",
      "redis",
      ["redis", "redis-cli", "-a", "{{secret:X}}"],
    ],
    ["that a script also has", ["sh", "-c", "redis-cli -a ${X}"], "redis", ["sh", "-c", "{{secret:X}}"]],
    [
      "beside a literal placeholder",
      ["a", "{{secret:X}}", "${X}"],
      "s3cret",
      ["a", "{{secret:X}}", "{{secret:X.2}}"],
    ],
    [
      "in a fallback",
      ["serve", "${NONE:-a:${X}}", "${NONE:-plain}"],
      "s3cret",
      ["serve", "a:{{secret:X}}", "plain"],
    ],
  ])("%s reaches the container as with Compose", async (_, written, value, args) => {
    const { app, command, onAgent } = await translate({ command: written }, { X: value });
    expect(app.args).toEqual(args);
    expect(onAgent).toEqual(command);
  });

  test.each([
    ["deploy.labels", { deploy: { labels: { login: "${DB_PASSWORD}" } } }],
    ["x-provision.labels", { "x-provision": { labels: { db: "${URL}" } } }],
    ["working_dir", { working_dir: "/srv/${DB_PASSWORD}" }],
  ])("is rejected in %s", async (key, service) => {
    const { problems } = await translate(service, { URL: `pg://shop:${password}@db` });
    expect(problems).toEqual([expect.stringContaining(`error services.web.${key}: `)]);
    expect(problems.join()).not.toContain(password);
  });

  test("is not a version or the path of a key", async () => {
    const service = {
      image: "app:${KEYCLOAK_VERSION}",
      volumes: ["${SSH_KEY}:/key:ro"],
      deploy: { labels: { v: "${TAG}" } },
    };
    const { app, problems } = await translate(service, {
      KEYCLOAK_VERSION: "26.1",
      SSH_KEY: "/etc/ssl/id",
      TAG: "1.4.2",
    });
    expect(app.labels.v).toBe("1.4.2");
    expect(problems).toEqual([expect.stringMatching(/^warning services.web.deploy.labels: .* TAG/)]);
  });
});
