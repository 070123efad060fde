import { expect, test } from "vitest";
import { parse } from "yaml";
import { parseImageConfig } from "../../../../src/cluster/client/image-config.ts";
import type { Project } from "../../../../src/cluster/compose/project.ts";
import { translateProject } from "../../../../src/cluster/compose/translate-project.ts";
import { type Facts, problemText } from "../../../../src/cluster/compose/translation.ts";

const password = "0123456789abcdef";
const data = "{type: volume, source: pg, target: /var/lib/postgresql/data}";

interface Given {
  readonly web?: string;
  readonly image?: object;
  readonly facts?: Partial<Facts>;
}

function translate(keys: string, { web = "", image = {}, facts = {} }: Given = {}) {
  const own = parse(`{${keys}}`);
  const db = {
    image: "postgres:17",
    ...own,
    environment: { POSTGRES_PASSWORD: password, ...own.environment },
    "x-provision": { database: "postgres", ...own["x-provision"] },
  };
  const project: Project = {
    file: "compose.yml",
    directory: "/shop",
    model: {
      name: "shop",
      services: { db, web: { image: "app:1", ...parse(`{${web}}`) } },
      secrets: { key: { environment: "KEY" }, outside: { external: true } },
    },
    origins: {},
    variables: { KEY: "from-the-secret-file\n" },
    warnings: [],
  };
  const official = {
    Cmd: ["postgres"],
    Volumes: { "/var/lib/postgresql/data": {} },
    ExposedPorts: { 5432: {} },
  };
  const images = new Map([["/shop/db", { config: parseImageConfig({ ...official, ...image }) }]]);
  const paths = new Map([["/shop/init", { kind: "untracked", archive: Buffer.from("tar") } as const]]);
  const translation = translateProject(project, { paths, images, ...facts });
  const [database] = translation.databaseServices;
  return {
    ...translation,
    app: translation.group.apps[0],
    database,
    texts: translation.problems.map(problemText),
  };
}

test("a database service becomes a client with its names, its init scripts and no volume", () => {
  const { app, database, texts, volatile, values } = translate(
    `environment: {POSTGRES_USER: shop}, container_name: pg, shm_size: "1000", restart: "no", mem_limit: "9000000",
     healthcheck: {test: [CMD, pg_isready]},
     volumes: [${data}, {type: bind, source: /shop/init, target: /docker-entrypoint-initdb.d}]`,
    { web: "depends_on: {db: {condition: service_healthy}}" },
  );
  expect(texts).toEqual([]);
  expect(database).toMatchObject({ id: "/shop/db", name: "shop", owner: "shop", password, majorVersion: 17 });
  expect(app).toMatchObject({
    instances: 1,
    labels: { PROVISION_DATABASE: "postgres" },
    env: { PGHOST: "db.shop.vip.mesos", PGUSER: "shop", POSTGRES_PASSWORD: { secret: "POSTGRES_PASSWORD" } },
    container: {
      volumes: [{ containerPath: "/docker-entrypoint-initdb.d", unpack: "directory" }],
      portMappings: [{ containerPort: 5432, labels: { VIP_0: "/db.shop:5432", VIP_1: "/pg.shop:5432" } }],
      docker: {
        parameters: [
          { key: "entrypoint", value: "sh" },
          { key: "label", value: "provision.endpoint-mode=vip" },
        ],
      },
    },
    internal: true,
    restartPolicy: "always",
    upgradeStrategy: { maximumOverCapacity: 0, maxFailures: 1 },
  });
  expect(JSON.stringify(app)).not.toContain(password);
  expect(values.filter(({ value }) => `${value}` === password)).toHaveLength(2);
  expect(volatile.map(({ service }) => service)).toEqual(["web"]);
});

test("the names default as in the official image, and may come from the image", () => {
  expect(translate("").database).toMatchObject({ name: "postgres", owner: "postgres" });
  const image = { Env: ["POSTGRES_DB=baked", "PG_MAJOR=16", "TOKEN=x"] };
  expect(translate("", { image }).database).toMatchObject({
    name: "baked",
    owner: "postgres",
    majorVersion: 16,
  });
});

test.each([
  ["postgres:15.4-alpine", 15],
  ["pgvector/pgvector:0.8.0-pg16", 16],
  ["registry:5000/postgis/postgis:17-3.5", 17],
  ["postgres", undefined],
  ["shop-db:2", undefined],
  ["postgres:8aa886d08b29-1", undefined],
])("the major version of %s is %s", (image, version) => {
  expect(translate(`image: "${image}"`).database?.majorVersion).toBe(version);
});

test("POSTGRES_PASSWORD_FILE is read from the secret", () => {
  const keys =
    "environment: {POSTGRES_PASSWORD: null, POSTGRES_PASSWORD_FILE: /run/secrets/key}, secrets: [{source: key}]";
  const { database, app, texts } = translate(keys);
  expect([texts, database?.password]).toEqual([[], "from-the-secret-file"]);
  expect(app?.["env"]).not.toHaveProperty("POSTGRES_PASSWORD_FILE");
});

test("the default options of initdb are accepted", () => {
  const options = "--encoding=UTF-8 --lc-collate='en_US.utf8' --data-checksums --auth-host=scram-sha-256";
  expect(translate(`command: [postgres], environment: {POSTGRES_INITDB_ARGS: "${options}"}`).texts).toEqual(
    [],
  );
});

test.each<[string, RegExp, Given?]>([
  ["command: [postgres, -c, work_mem=1GB]", /db.command: .*cluster_database_parameters/],
  ["", /db.image: .*cluster_database_parameters/, { image: { Cmd: ["postgres", "-c", "fsync=off"] } }],
  ["entrypoint: [/start]", /db.entrypoint/],
  [
    "volumes: [{type: bind, source: /a, target: /conf/postgresql.conf, read_only: true}]",
    /cluster_database_parameters/,
  ],
  ['environment: {POSTGRES_INITDB_ARGS: "--locale=C"}', /POSTGRES_INITDB_ARGS: cannot apply/],
  ["environment: {LANG: de_DE.utf8}", /LANG: cannot apply/],
  ["environment: {POSTGRES_HOST_AUTH_METHOD: trust}", /needs the password/],
  ['environment: {PGPORT: "5433"}', /always on port 5432/],
  ['environment: {POSTGRES_PASSWORD: ""}', /needs a password/],
  ["environment: {POSTGRES_PASSWORD_FILE: /run/secrets/key}, secrets: [{source: key}]", /is set too/],
  [
    "environment: {POSTGRES_DB_FILE: /run/secrets/outside}, secrets: [{source: outside}]",
    /must know this value/,
  ],
  ["deploy: {replicas: 2}", /remove replicas/],
  ["network_mode: host", /db.network_mode/],
  ["x-provision: {canary: {}}", /canary: does not apply/],
  ["x-provision: {database: mysql}", /must be postgres/],
  [`volumes: [${data}]`, /web mounts the database's files/, { web: `volumes: [${data}]` }],
  ["", /web mounts the database's files/, { web: "volumes_from: [db]" }],
])("%s is an error: %s", (keys, text, given) => {
  const errors = translate(keys, given).problems.filter(({ severity }) => severity === "error");
  expect(errors.map(problemText)).toEqual([expect.stringMatching(text)]);
});

test("a published port and a guessable password are warnings", () => {
  const { problems, endpoints } = translate(
    'ports: [{target: 5432, published: "5432"}], environment: {POSTGRES_PASSWORD: shop}',
  );
  expect(problems.map(({ severity, key }) => `${severity} ${key}`)).toEqual([
    "warning ports",
    "warning environment.POSTGRES_PASSWORD",
  ]);
  expect(endpoints).toEqual([]);
});

test("another volume is dropped with a warning, unless it holds the init scripts", () => {
  const mounting = (target: string) => translate(`volumes: [{type: volume, source: a, target: ${target}}]`);
  expect(mounting("/backups").texts).toEqual([expect.stringContaining("/backups is not mounted")]);
  expect(mounting("/backups").app?.["container"]).not.toHaveProperty("volumes");
  expect(mounting("/docker-entrypoint-initdb.d").problems).toMatchObject([{ severity: "error" }]);
});

test("a preview runs the service as a container", () => {
  const { app, databaseServices } = translate(`volumes: [${data}]`, {
    facts: { previewId: "/previews/shop/a" },
  });
  expect(databaseServices).toEqual([]);
  expect(app).toMatchObject({ container: { volumes: [{ groupVolume: { name: "pg" } }] } });
  expect(app?.["labels"]).not.toHaveProperty("PROVISION_DATABASE");
});
