import { describe, expect, test } from "vitest";
import { readAppFile } from "../../../../src/cluster/operations/apps/app-file.ts";
import { composeEnv, temporaryProject, whyNoCompose } from "../../../support/compose.ts";
import { packageRoot } from "../../../support/provision.ts";
import { runInProcess } from "../../../support/run-in-process.ts";
import { because } from "../../../support/skip-reasons.ts";

const convert = (files: Record<string, string>, ...options: string[]) =>
  runInProcess(temporaryProject(files), ["app", "convert", "compose.yml", ...options], composeEnv);

describe.skipIf(because(whyNoCompose))("app convert", () => {
  test("prints the example as a group, without a cluster or a warning", async () => {
    const { code, text, errors } = await runInProcess(
      packageRoot,
      ["app", "convert", "examples/compose/compose.yml"],
      composeEnv,
    );
    expect({ code, errors }).toEqual({ code: 0, errors: "" });
    expect(readAppFile(text, "group.yml", {})).toMatchObject([
      { kind: "group", json: { apps: { length: 6 } } },
    ]);
  });

  test("never prints a value from .env or env_file, and warns on stderr of one in a command", async () => {
    const { code, text, errors } = await convert(
      {
        "compose.yml": `
services:
  db:
    image: db:1
    env_file: db.env
    environment: {A: $PASSWORD}
    command: serve --password $PASSWORD
    entrypoint: [$PASSWORD]
    labels: {auth: $PASSWORD}
    healthcheck: {test: check $PASSWORD}`,
        ".env": "PASSWORD='hunter2 hunter3'",
        "db.env": "TOKEN=hunter4",
      },
      "--json",
      "--project-name=copy",
    );
    expect(code).toBe(0);
    expect(text + errors).not.toContain("hunter");
    expect(JSON.parse(text).apps).toMatchObject([
      { id: "/copy/db", args: ["serve", "--password", "{{secret:PASSWORD}}", "{{secret:PASSWORD.2}}"] },
    ]);
    expect(errors).not.toContain("PASSWORD");
  });

  test("masks and reports values in app labels, and those from an included project's .env", async () => {
    const { text, errors } = await convert({
      "compose.yml": `
include: [cache/compose.yml]
services:
  db:
    image: db:1
    volumes: [/data]
    deploy: {labels: {PROVISION_BACKUP_COMMAND: "dump -p\${A}"}}
    x-provision: {labels: {auth: $B}}`,
      ".env": "A=hunter\nB=hunter3",
      "cache/compose.yml": "services: {cache: {image: a, command: serve $C}}",
      "cache/.env": "C=hunter4",
    });
    expect(text).toContain("dump -p{{secret:A}}");
    expect(text + errors).not.toContain("hunter");
    expect(errors.match(/services\S+: .* the value of \w/g)).toEqual([
      "services.db.x-provision.labels: every user who can read the app sees the value of B",
    ]);
  });

  test("masks a password that is an ordinary word only as a whole word, and shows a user name", async () => {
    const { text, errors } = await convert({
      "compose.yml": "services: {a: {image: a, deploy: {labels: {db: 'postgresql://$DB_USER:$LOGIN@db'}}}}",
      ".env": "DB_USER=admin\nLOGIN=postgres",
    });
    expect(text).toContain("postgresql://admin:********@db");
    expect(errors).not.toContain("DB_USER");
  });

  test("rejects each setting that is misspelled or misplaced", async () => {
    const { code, errors } = await convert({
      "compose.yml": `
x-provisions: {deadline: 5}
services:
  db:
    image: a
    x-provisoin: {drain: 1}
    x-provision.hosts: [a]
    build: {context: ., x-provision: {drain: 1}}
    volumes: [data:/data]
    labels: [PROVISION_METRICS_PATH=/m, HAPROXY_0_MODE=tcp, own=1]
    environment: [PROVISION_BACKUP_COMMAND=dump]
    deploy: {x-provision: {drain: 1}, labels: [PROVISION_METRIC_PATH=/m]}
volumes: {data: {x-provision: {}, labels: [PROVISION_BACKUP_SCHEDULE=off]}}
networks: {default: {x-provision: {admit: /a}}}`,
    });
    expect(code).toBe(1);
    expect(errors.match(/(?<=^Cannot translate "[^"]+": )[^:]+/gm)?.toSorted()).toEqual([
      "networks.default.x-provision",
      ...[
        "build.x-provision",
        "deploy.labels.PROVISION_METRIC_PATH",
        "deploy.x-provision",
        "environment.PROVISION_BACKUP_COMMAND",
        "labels.HAPROXY_0_MODE",
        "labels.PROVISION_METRICS_PATH",
        "x-provision.hosts",
        "x-provisoin",
      ].map((key) => `services.db.${key}`),
      "volumes.data.labels.PROVISION_BACKUP_SCHEDULE",
      "volumes.data.x-provision",
      "x-provisions",
    ]);
  });

  test.each([
    ["services: {a: {image: a, x_provision: {drain: 1}}}", "did you mean x-provision?"],
    ["{provision: {drain: 1}, services: {a: {image: a}}}", "did you mean x-provision?"],
    ["services: {a: {image: a}, x-provision: {drain: 1}}", "put x-provision directly under a service"],
  ])("adds the fix to Compose's own error about %s", async (yaml, fix) => {
    expect(await convert({ "compose.yml": yaml })).toMatchObject({
      code: 1,
      errors: expect.stringContaining(fix),
    });
  });

  test("accepts anchors and other extensions with a similar name", async () => {
    const { code, errors } = await convert({
      "compose.yml": `
x-revision: 3
x-provisions: &settings {drain: 1}
x-provision-defaults: &defaults {image: a, x-provision: {deadline: 60}}
services: {a: {image: a, x-revision: 4, x-provision: *settings}, b: *defaults}`,
    });
    expect({ code, errors }).toEqual({ code: 0, errors: "" });
  });

  test("quotes a mount option as it is written, once for all services", async () => {
    const { errors } = await convert({
      "compose.yml": "services: {a: &a {image: a, volumes: ['./data:/data:z']}, b: *a}",
    });
    expect(errors).toMatch(/^warning: services\.a\.volumes: :z is ignored.* \(also in b\)\n$/);
  });

  test("reports all errors and prints no group", async () => {
    const { code, text, errors } = await convert({
      "compose.yml": "services: {a: {image: a, gpus: all}, b: {image: b, deploy: {mode: global}}}",
    });
    expect({ code, text }).toEqual({ code: 1, text: "" });
    expect(errors).toMatch(/services\.a\.gpus.*services\.b\.deploy\.mode/s);
  });
});
