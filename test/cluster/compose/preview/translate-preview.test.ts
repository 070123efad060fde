import { expect, test } from "vitest";
import { addressLeaks, secretLeaks, textsOf } from "../../../../src/cluster/compose/preview/find-leaks.ts";
import { planPreparation, uncleanedData } from "../../../../src/cluster/compose/preview/preparation-apps.ts";
import { passwordReplacer } from "../../../../src/cluster/compose/preview/replace-password.ts";
import { translatePreview } from "../../../../src/cluster/compose/preview/translate-preview.ts";
import { problemText } from "../../../../src/cluster/compose/translation.ts";

const id = "/previews/shop/pr-1";
const withData = { databasePassword: "0wn", hasData: true };

/** An image's name is also its command. */
function translate(services, { top = {}, spec = {}, paths = {}, volumes = [] } = {}) {
  const named = Object.entries(services).map(([name, service]) => [name, { image: "app", ...service }]);
  const origins = named.map(([name, { environment = {} }]) => [name, { literals: Object.keys(environment) }]);
  const model = { name: "shop", services: Object.fromEntries(named), ...top };
  const project = {
    file: "compose.yml",
    directory: "/shop",
    model,
    origins: Object.fromEntries(origins),
    variables: {},
    warnings: [],
  };
  const images = named.map(([name, { image }]) => [
    `${id}/${name}`,
    { config: { exposedPorts: [], volumes, entrypoint: ["/start"], cmd: [image] } },
  ]);
  const facts = { paths: new Map(Object.entries(paths)), images: new Map(images) };
  const result = translatePreview(project, facts, {
    id,
    domain: "p.test",
    passwordHash: "HASH",
    ingressPort: 80,
    ...spec,
  });
  const apps = Object.fromEntries(result.group.apps.map((app) => [app.id.slice(id.length + 1), app]));
  const secretOf = (app, { secret }) =>
    `${result.values.find(({ placeholder }) => placeholder === app.secrets[secret].source).value}`;
  return {
    result,
    paths: facts.paths,
    apps,
    secretOf,
    problems: result.problems.map((one) => `${one.severity}: ${problemText(one)}`),
  };
}

const bind = (source, read_only = false) => ({ type: "bind", source, target: "/mnt", read_only });
const postgres = (environment, more = {}) => ({
  image: "postgres",
  environment,
  volumes: [{ type: "volume", source: "pg", target: "/var/lib/postgresql/data" }],
  ...more,
});

test("a preview has none of production's names, ports, canaries, autoscaling and admitted projects", () => {
  const labels = {
    HAPROXY_1_VHOST: "admin.shop.test",
    HAPROXY_0_PORT: "81",
    PROVISION_BACKUP_SCHEDULE: "0 1 * * *",
    TEAM: "a",
  };
  const ports = [
    { target: 80, published: "8000" },
    { target: 9001 },
    { target: 5432, published: "5432" },
    { target: 53, published: "53", protocol: "udp" },
  ];
  const { apps, problems } = translate({
    web: {
      ports,
      "x-provision": { hosts: ["shop.test"], canary: {}, autoscale: { max: 3, cpus: 1 }, admit: "*", labels },
    },
  });
  expect(problems).toEqual([]);
  expect(apps.web).toMatchObject({ internal: true, labels: { TEAM: "a", PROVISION_PREVIEW: id } });
  expect(Object.entries(apps.web.labels).filter(([name]) => name.startsWith("HAPROXY"))).toEqual([
    ["HAPROXY_0_VHOST", "web-pr-1-shop-previews.p.test"],
    ["HAPROXY_0_AUTH", "preview:preview:HASH"],
    ["HAPROXY_1_VHOST", "web-9001-pr-1-shop-previews.p.test"],
    ["HAPROXY_1_AUTH", apps.web.labels.HAPROXY_0_AUTH],
  ]);
  expect(apps.web.container.portMappings.map(({ hostPort, servicePort }) => hostPort + servicePort)).toEqual([
    0, 0, 0,
  ]);
  expect(JSON.stringify(apps.web)).not.toMatch(/canary|autoscale|ADMIT|BACKUP|shop\.test|udp/);
});

test("services that share a host name by path still do, and variables name the preview's addresses", () => {
  const served = (labels) => ({ ports: [{ target: 80 }], "x-provision": { hosts: ["shop.test"], labels } });
  const environment = {
    URL: "https://shop.test/a",
    DB: "db.shop.vip.mesos:1",
    MAIL: "a@shop.test",
    CDN: "//shop.test.example",
  };
  const { apps, secretOf } = translate({
    api: { ...served({ HAPROXY_0_PATH: "/api" }), environment },
    web: served({}),
  });
  const host = "web-pr-1-shop-previews.p.test";
  expect([apps.api, apps.web].map(({ labels }) => labels.HAPROXY_0_VHOST)).toEqual([host, host]);
  expect(secretOf(apps.api, apps.api.env.URL)).toBe(`https://${host}/a`);
  expect(secretOf(apps.api, apps.api.env.DB)).toBe("db.pr-1.shop.previews.vip.mesos:1");
  expect(apps.api.env).toMatchObject({ MAIL: environment.MAIL, CDN: environment.CDN });
});

test("a host name stays within the limit of a DNS label, and needs a domain", () => {
  const name = "w".repeat(60);
  const services = { [name]: { ports: [{ target: 80 }] } };
  expect(translate(services).apps[name].labels.HAPROXY_0_VHOST).toMatch(/^w{54}-\w{8}\.p\.test$/);
  expect(translate(services, { spec: { domain: undefined } }).problems).toEqual([
    expect.stringContaining("needs a domain"),
  ]);
});

test("written host paths and driver volumes become the preview's own volumes, and external secrets the previews'", () => {
  const top = { volumes: { nfs: { driver_opts: { device: "/srv" } } }, secrets: { key: { external: true } } };
  const { apps, problems } = translate(
    {
      a: { volumes: [bind("/srv/data")], secrets: [{ source: "key" }] },
      b: { volumes: [bind("/srv/data/public", true)] },
      c: { volumes: [bind("/etc/localtime"), { type: "volume", source: "nfs", target: "/nfs" }] },
    },
    { top },
  );
  const { name } = apps.a.container.volumes[0].groupVolume;
  expect(apps.b.container.volumes).toEqual([
    { containerPath: "/mnt", mode: "RO", groupVolume: { name, subPath: "public" } },
  ]);
  expect(apps.c.container.volumes).toMatchObject([
    { hostPath: "/etc/localtime", mode: "RO" },
    { groupVolume: { name: "nfs" } },
  ]);
  expect(apps.a.secrets.key.source).toBe("previews/shop/key");
  expect(problems.filter((text) => /^warning: .*gets an empty volume/.test(text))).toHaveLength(3);
});

test.each([
  { network_mode: "host" },
  { pid: "host" },
  { privileged: true },
  { devices: ["/dev/sda"] },
  { volumes: [bind("/var/run/docker.sock", true)] },
  { volumes: [bind("/", true)] },
])("%j is an error, unless the service is skipped", (service) => {
  expect(translate({ a: service }).problems).toContainEqual(expect.stringMatching(/^error: .*skip: true/));
  const { apps, problems } = translate({
    a: { ...service, "x-provision": { preview: { skip: true } } },
    b: { depends_on: { a: {} } },
  });
  expect([Object.keys(apps), problems]).toEqual([["b"], []]);
});

test.each([
  [{ expires: "1d" }, "applies to the whole project"],
  [{ claen: "x" }, "unknown setting; use clean"],
  [{ skip: true, clean: "x" }, "a skipped service runs no cleaning command"],
])("the setting %j of a service is an error", (preview, text) => {
  expect(translate({ a: { "x-provision": { preview } } }).problems).toEqual([expect.stringContaining(text)]);
});

test.each([
  [
    "postgres",
    "URL",
    "postgres://postgres:postgres@postgres:5432/postgres",
    "postgres://postgres:0wn@postgres:5432/postgres",
  ],
  [
    "postgres",
    "DSN",
    "user=postgres password=postgres dbname=postgres",
    "user=postgres password=0wn dbname=postgres",
  ],
  ["postgres", "DB_PASS", "postgres", "0wn"],
  ["postgres", "PGPASSWORD", "postgres", "0wn"],
  ["postgres", "DB_USER", "postgres", "postgres"],
  ["shop", "", "mariadb -ushop -pshop shop", "mariadb -ushop -p0wn shop"],
  ["shop", "", '{"user": "shop", "Password": "shop"}', '{"user": "shop", "Password": "0wn"}'],
  ["a/b$", "URL", "mysql://shop:a%2Fb%24@db", "mysql://shop:0wn@db"],
  ["4f9c1e7a20b3", "ANY", "db|4f9c1e7a20b3", "db|0wn"],
])("the password %s in %s=%s", (old, name, text, expected) => {
  expect(passwordReplacer([old], "0wn")(text, name)).toBe(expected);
});

test("a password from a secret file is replaced there, and wherever else it appears", () => {
  const db = postgres({ POSTGRES_PASSWORD_FILE: "/run/secrets/pw" }, { secrets: [{ source: "pw" }] });
  const { apps, secretOf, problems, result } = translate(
    { db, web: { environment: { URL: "postgres://u:hunter2@db" }, configs: [{ source: "ini" }] } },
    {
      top: { secrets: { pw: { file: "/shop/pw" } }, configs: { ini: { content: "password = hunter2\n" } } },
      paths: { "/shop/pw": { kind: "file", content: Buffer.from("hunter2\n") } },
      spec: withData,
    },
  );
  expect(problems).toEqual([]);
  expect(secretOf(apps.db, apps.db.container.volumes[1])).toBe("0wn");
  expect(secretOf(apps.web, apps.web.env.URL)).toBe("postgres://u:0wn@db");
  expect(secretOf(apps.web, apps.web.container.volumes[0])).toBe("password = 0wn\n");
  expect(JSON.stringify(result.group)).not.toMatch(/0wn|hunter2/);
  expect(apps.db.args).toContain("archive_mode=off");
});

test.each([
  [postgres({}), "cannot find it; set POSTGRES_PASSWORD"],
  [postgres({ POSTGRES_PASSWORD_FILE: "/etc/pw" }), "must name one of the service's secrets"],
  [
    postgres({ POSTGRES_PASSWORD: "x" }, { command: ["sh", "-c", "postgres"] }),
    "cannot replace the password of this PostgreSQL",
  ],
  [
    {
      image: "mariadbd",
      environment: { MYSQL_ROOT_PASSWORD: "hunter2" },
      volumes: [bind("/shop/my.cnf", true)],
    },
    "./my.cnf contains the database's password",
  ],
])("a password that cannot be replaced is an error only with data: %#", (db, text) => {
  const paths = { "/shop/my.cnf": { kind: "file", archive: Buffer.from("x"), text: "password=hunter2\n" } };
  expect(translate({ db }, { paths }).problems).toEqual([]);
  expect(translate({ db }, { paths, spec: withData }).problems).toEqual([expect.stringContaining(text)]);
});

test("a database is prepared without a network, and runs only for another service's cleaning command", () => {
  const running = (web) => {
    const { result } = translate(
      { db: postgres({ POSTGRES_PASSWORD: "x" }), worker: {}, web },
      { spec: withData },
    );
    const { apps } = planPreparation(result, new Set(["pg"]), "0wn");
    expect(JSON.stringify(apps)).not.toMatch(/0wn|HAPROXY/);
    return apps
      .filter(({ instances }) => instances > 0)
      .map((app) => [app.id.slice(id.length), app.networks[0].mode, app.dependencies]);
  };
  const web = { ports: [{ target: 80 }] };
  expect(running(web)).toEqual([["/db.clean", "container", undefined]]);
  expect(running({ ...web, "x-provision": { preview: { clean: "rake scrub" } } })).toEqual([
    ["/db", "container/bridge", [`${id}/db.clean`]],
    ["/db.clean", "container", undefined],
    ["/web.clean", "container/bridge", [`${id}/db.clean`, `${id}/db`]],
  ]);
});

test("a replaced password in a database's command stays out of the app that prepares it", () => {
  const [old, databasePassword] = ["production-1234", "0wn-password-5678"];
  const db = postgres({ POSTGRES_PASSWORD: old }, { command: ["postgres", "-c", `app.login=${old}`] });
  const { result } = translate({ db }, { spec: { ...withData, databasePassword } });
  const { apps } = planPreparation(result, new Set(["pg"]), databasePassword);
  expect(JSON.stringify(apps)).not.toMatch(/production-1234|0wn-password/);
  expect(apps.at(-1).args.slice(3, 7)).toEqual([
    "/start",
    "postgres",
    "-c",
    "app.login={{secret:PROVISION_DB_PASSWORD}}",
  ]);
  expect(apps.at(-1).env["{{secret:PROVISION_DB_PASSWORD}}"]).toHaveProperty("secret");
});

test("a built image that declares a volume gets a warning, because the volume may hide its code", () => {
  const build = { context: "/shop" };
  const services = { web: { build }, pulled: {}, db: { ...postgres({ POSTGRES_PASSWORD: "x" }), build } };
  const warned = (volumes) =>
    translate(services, { volumes }).problems.filter((one) => /this build/.test(one));
  expect(warned(["/var/www/html"])).toEqual([expect.stringMatching(/^warning: .*web.*\/var\/www\/html/)]);
  expect(warned([])).toEqual([]);
});

const own = "api-pr-1-shop-previews.p.test";
const served = {
  api: { ports: [{ target: 8000, published: "8100" }], "x-provision": { hosts: ["api.shop.test"] } },
  db: { ports: [{ target: 5432, published: "15432", host_ip: "0.0.0.0" }] },
};
const production = {
  hosts: ["old.shop.test", "*.sites.test"],
  ports: [8100],
  machines: ["master1", "m1.cluster.test"],
  ingressPort: 80,
};

function leaksOf(web, options = {}) {
  const { result, paths } = translate({ ...served, web }, options);
  const leaks = addressLeaks(result, textsOf(result, paths, {}), production).map(problemText);
  return { leaks, web: result.project.model.services.web, model: result.project.model };
}

test.each([
  ['["api.shop.test"]', `["${own}"]`],
  ["a.test,API.Shop.Test,api.shop.test", `a.test,${own},${own}`],
  ["-Dapi.host=api.shop.test", `-Dapi.host=${own}`],
  ["https://worker:token@api.shop.test/hooks", `https://worker:token@${own}/hooks`],
  ["https://worker@api.shop.test", `https://worker@${own}`],
  ["Host=api.shop.test;Port=443", `Host=${own};Port=443`],
  [".api.shop.test", `.${own}`],
  ["next=https%3A%2F%2Fapi.shop.test%2Fa", `next=https%3A%2F%2F${own}%2Fa`],
  ["http%3A%2F%2Fapi.shop.test%3A8100%2Fa", `http%3A%2F%2F${own}%2Fa`],
  ['"a\\napi.shop.test"', `"a\\n${own}"`],
  ["^https://api\\.shop\\.test$", `^https://${own}$`],
  ["http://api.shop.test:8100/a", `http://${own}/a`],
  ["api.shop.test:8100", `${own}:80`],
  ["postgres://u:p@api.shop.test:15432/shop", "postgres://u:p@db:5432/shop"],
  ["DB.Shop.vip.mesos:5432", "db.pr-1.shop.previews.vip.mesos:5432"],
  ["db.shop.marathon.l4lb.thisdcos.directory", "db.pr-1.shop.previews.marathon.l4lb.thisdcos.directory"],
])("the address in %s becomes the preview's", (text, expected) => {
  expect(leaksOf({ environment: { A: text } })).toMatchObject({
    leaks: [],
    web: { environment: { A: expected } },
  });
});

test.each([
  "Shop <help@api.shop.test>, mailto:a@old.shop.test",
  "https://other.test/?from=a%40api.shop.test",
  "smtp://a@api.shop.test:pw@mail.test",
  "cdn.api.shop.test my-api.shop.test api.shop.test.example shop.test",
  "http://api:8100 http://localhost:8100 127.0.0.1:8100 0.0.0.0:8100 other.test:8100 10.0.0.1:25",
  "db.blog.vip.mesos",
])("%s does not lead to production, and stays", (text) => {
  expect(leaksOf({ environment: { A: text } })).toMatchObject({
    leaks: [],
    web: { environment: { A: text } },
  });
});

test("host names are replaced in commands, checks, labels, configs and build arguments, but not in an image's name", () => {
  const url = "https://api.shop.test";
  const web = {
    image: "api.shop.test/web",
    build: { context: "/shop", args: { URL: url } },
    entrypoint: [url],
    command: ["--api", url],
    healthcheck: { test: ["CMD", url] },
    labels: { url },
    deploy: { labels: { url } },
    configs: [{ source: "inline" }, { source: "file" }],
  };
  const top = { configs: { inline: { content: url }, file: { file: "/shop/a" } } };
  const { leaks, model } = leaksOf(web, {
    top,
    paths: { "/shop/a": { kind: "file", content: Buffer.from(url) } },
  });
  expect([leaks, model.services.web.image]).toEqual([[], web.image]);
  expect(JSON.stringify(model).split(`https://${own}`)).toHaveLength(9);
});

test.each([
  [{ command: ["curl", "https://OLD.shop.test"] }, "command: old.shop.test leads to production"],
  [{ environment: { A: "https://ann.sites.test" } }, "environment.A: ann.sites.test leads to production"],
  [{ environment: { A: "http://10.0.0.1:8100" } }, "environment.A: 10.0.0.1:8100 is a published port"],
  [{ environment: { A: "http://master1:8100" } }, "environment.A: master1:8100 is a published port"],
  [
    { environment: { A_HOST: "m1.cluster.test", A_PORT: "8100" } },
    "environment.A_HOST: m1.cluster.test:8100 is",
  ],
  [{ environment: { A_HOST: "api.shop.test", A_PORT: "8100" } }, `environment.A_HOST: port 8100 of ${own}`],
  [{ environment: { A: "http://api.shop.test:9" } }, `environment.A: port 9 of ${own} does not lead`],
  [{ volumes: [bind("/shop/a.conf", true)] }, "volumes: ./a.conf: api.shop.test leads to production"],
  [{ volumes: [bind("/shop/b.conf", true)] }, "volumes: ./b.conf: db.shop.vip.mesos leads to production"],
])("%j is an error", (web, text) => {
  const file = (text) => ({ kind: "file", archive: Buffer.from("x"), text });
  const paths = {
    "/shop/a.conf": file("proxy_pass http://api.shop.test;"),
    "/shop/b.conf": file("db.shop.vip.mesos"),
  };
  expect(leaksOf(web, { paths }).leaks).toEqual([expect.stringContaining(`services.web.${text}`)]);
});

test("a name of production that the file lists as shared is no error", () => {
  const top = { "x-provision": { preview: { shared: ["old.shop.test"] } } };
  expect(leaksOf({ command: ["old.shop.test"] }, { top }).leaks).toEqual([]);
});

test("a secret of production is reported under its variable or at its place, unless it is shared or unused", () => {
  const variables = { KEY: "live-1", OF_MAILER: "live-2" };
  const services = {
    web: {
      command: ["--key=live-1"],
      build: { context: "/shop", args: { NPM: "live-3" } },
      secrets: [{ source: "pem" }],
    },
    mailer: {
      environment: { A: "live-2" },
      secrets: [{ source: "mail" }],
      "x-provision": { preview: { skip: true } },
    },
  };
  const reported = (shared) => {
    const secrets = { pem: { file: "/shop/pem" }, mail: { file: "/shop/mail" } };
    const files = {
      "/shop/pem": { kind: "file", content: Buffer.from("live-4") },
      "/shop/mail": { kind: "file", content: Buffer.from("live-5") },
    };
    const { result, paths } = translate(services, {
      top: { secrets, "x-provision": { preview: { shared } } },
      paths: files,
    });
    const texts = textsOf(result, paths, variables);
    const matches = texts.map(({ text }) => (text.match(/(?<=live-)\d/g) ?? []).map(Number));
    return secretLeaks(result, texts, { matches }).map(problemText);
  };
  expect(reported([])).toEqual([
    expect.stringMatching(/^KEY has a secret.*env set \/previews\/shop KEY=VALUE.*--env-file.*list KEY in/),
    expect.stringMatching(/^services.web.build.args.NPM: /),
    expect.stringMatching(/^secrets.pem: /),
  ]);
  expect(reported(["KEY", "NPM", "pem"])).toEqual([]);
});

test("an empty database gets the preview's password, unless the preview is older or the password is shared", () => {
  const passwordWith = (options) =>
    translate({ db: postgres({ POSTGRES_PASSWORD: "x" }) }, options).result.project.model.services.db
      .environment.POSTGRES_PASSWORD;
  const [spec, top] = [
    { databasePassword: "0wn" },
    { "x-provision": { preview: { shared: ["POSTGRES_PASSWORD"] } } },
  ];
  expect([{ spec }, {}, { spec, top }].map(passwordWith)).toEqual(["0wn", "x", "x"]);
});

test("each restored volume and copied database needs a cleaning command that can write to it, or clean: false", () => {
  const user = (source, clean, read_only = false) => ({
    volumes: [{ type: "volume", source, target: "/data", read_only }],
    "x-provision": { preview: { clean } },
  });
  const { result } = translate({
    mailer: user("queue"),
    cache: user("cache", "rm -r /data/*"),
    reader: user("cache"),
    assets: user("assets", false),
    fresh: user("fresh"),
    viewer: user("files", "rm -r /data/*", true),
    db: postgres({ POSTGRES_PASSWORD: "x" }),
  });
  expect(uncleanedData(result, ["queue", "cache", "assets", "files"], ["/shop/db"]).map(problemText)).toEqual(
    [
      expect.stringMatching(/^services.mailer.x-provision.preview.clean: .*the volume queue.*clean: false/),
      expect.stringContaining("the volume files"),
      expect.stringContaining("the database db"),
    ],
  );
});
