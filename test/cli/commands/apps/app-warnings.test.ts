import { afterAll, expect, test, vi } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { marathonWithoutMesos } from "../../../support/marathon-without-mesos.ts";

const marathon = await marathonWithoutMesos();
afterAll(() => marathon.stop());

const idle = { cmd: "serve", instances: 0, healthChecks: [{ protocol: "TCP" }] };
const volume = { container: { volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 16 } }] } };

/** Runs on a terminal if `answer` is given. */
async function app(line: string, definition?: object, answer?: string) {
  const prompt = vi.fn(async () => answer ?? "");
  const io = capturedIo({
    env: { PROVISION_MARATHON_URL: marathon.url },
    readStdin: async () => Buffer.from(JSON.stringify(definition)),
    isTTY: answer !== undefined,
    canAsk: answer !== undefined,
    prompt,
  });
  const code = await runCommandLine(["app", ...line.split(" ")], io);
  return { code, out: io.output(), errors: io.errors(), questions: prompt.mock.calls.length };
}
const isInternal = async (id: string): Promise<boolean> =>
  (await app(`show ${id}`)).out.includes("internal: yes");

test.each([
  ["declined", "", "n", { code: 1, questions: 1 }, false],
  ["accepted", "", "y", { code: 0, questions: 1 }, true],
  ["skipped", " --yes", "n", { code: 0, questions: 0 }, true],
  ["previewed", " --dry-run", "n", { code: 0, questions: 0 }, false],
  ["scripted", "", undefined, { code: 1, questions: 0 }, false],
  ["forced", " --force", undefined, { code: 1, questions: 0 }, false],
  ["scripted-yes", " --yes", undefined, { code: 0, questions: 0 }, true],
])(
  "adding a volume to a public app warns once that the app will stop being publicly reachable (confirmation: %s)",
  async (id, option, answer, result, internal) => {
    await app("deploy -", { id, ...idle });
    const deployed = await app(`deploy -${option}`, { id, ...idle, ...volume }, answer);
    expect(deployed).toMatchObject(result);
    expect(deployed.errors.match(/goes offline.*internal: false/g)).toHaveLength(1);
    expect(await isInternal(id)).toBe(internal);
  },
);

test.each([
  ["unset", { ...volume, internal: false }, volume, /^warning: \/unset\/in\/web .*internal: false/],
  ["removed", volume, {}, /^warning: \/removed\/in\/web becomes reachable.*internal: true/],
  ["kept", {}, { ...volume, internal: false }, undefined],
  ["chosen", {}, { internal: true }, undefined],
  ["same", volume, { ...volume, mem: 64 }, undefined],
])(
  "an app in a nested group gets a warning only if it becomes internal or public implicitly (test group: %s)",
  async (id, before, after, warning) => {
    const group = (fields: object) => ({
      id,
      groups: [{ id: "in", apps: [{ id: "web", ...idle, ...fields }] }],
    });
    await app("deploy -", group(before));
    const { errors, questions } = await app("deploy -", group(after), "y");
    expect(/^.* becomes .*$/m.exec(errors)?.[0]).toEqual(warning && expect.stringMatching(warning));
    expect(questions).toBe(warning === undefined ? 0 : 1);
  },
);

test("a rollback asks for confirmation before it makes an app internal", async () => {
  await app("deploy -", { id: "back", ...idle, ...volume });
  await app("deploy -", { id: "back", ...idle, ...volume, internal: false });
  expect(await app("rollback back", undefined, "n")).toMatchObject({ code: 1, questions: 1 });
  expect(await isInternal("back")).toBe(false);
});

test("an API request that makes an app internal by adding a volume gets a Warning header", async () => {
  await app("deploy -", { id: "api", ...idle });
  const response = await fetch(`${marathon.url}/v2/apps/api`, {
    method: "PUT",
    body: JSON.stringify(volume),
  });
  expect(response.headers.get("warning")).toContain("internal: false");
});

const service = (id: string, containerPath: string, more: object = {}) => ({
  id,
  labels: { PROVISION_COMPOSE_SERVICE: "db" },
  container: {
    docker: { image: "custom:1" },
    volumes: [{ containerPath, mode: "RW", groupVolume: { name: "data" } }],
  },
  upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
  ...more,
});

async function send(method: string, path: string, body?: object): Promise<void> {
  const response = await fetch(`${marathon.url}${path}?force=true`, { method, body: JSON.stringify(body) });
  expect(response.status, await response.text()).toBeLessThan(300);
}
const countOf = async (id: string): Promise<number> =>
  JSON.parse((await app(`show ${id} --json`)).out).instances;

test("a second instance of a database is refused without a question, and without blaming a deployment", async () => {
  const db = service("/pg/db", "/var/lib/postgresql/data");
  await send("PUT", "/v2/apps/pg/db", db);
  const refusal = { code: 1, questions: 0, errors: expect.stringMatching(/^error.*PostgreSQL.*--force/s) };
  for (const line of [
    "scale /pg/db 2",
    "scale /pg/db 2 --yes",
    "scale /pg/db 2 --yes --force",
    "deploy -",
    "deploy - --dry-run",
  ]) {
    const result = await app(line, { ...db, instances: 2 }, "y");
    expect(result).toMatchObject(refusal);
    expect(result.errors).not.toContain("in progress");
  }
  const forced = await app("deploy - --dry-run --force --allow-data-loss", { ...db, instances: 2 });
  expect([forced.code, forced.errors.match(/PostgreSQL/g)?.length, await countOf("/pg/db")]).toEqual([
    0, 1, 1,
  ]);
  await send("PUT", "/v2/apps/pg/db", { instances: 2 });
  expect((await app("stop /pg/db --force")).code).toBe(0);
  expect(await app("start /pg/db")).toMatchObject(refusal);
});

test("--force alone starts no server on another project's directory", async () => {
  const volumes = [{ containerPath: "/var/lib/postgresql/data", mode: "RW", hostPath: "/srv/books" }];
  const db = (id: string) => service(id, "", { container: { docker: { image: "custom:1" }, volumes } });
  await send("PUT", "/v2/apps/books/db", db("/books/db"));
  await send("PUT", "/v2/apps/copy/db", { ...db("/copy/db"), instances: 0 });
  expect((await app("scale /copy/db 1 --force --yes")).errors).toContain("holds the data of /books/db");
  expect(await countOf("/copy/db")).toBe(0);
});

test.each(["scale /wiki/db 2", "deploy -"])(
  "%s asks before a sole writer gets a second instance",
  async (line) => {
    await send("PUT", "/v2/apps/wiki/db", service("/wiki/db", "/wiki"));
    const scaled = service("/wiki/db", "/wiki", {
      instances: 2,
      upgradeStrategy: { minimumHealthCapacity: 1 },
    });
    expect(await app(line, scaled, "n")).toMatchObject({
      code: 1,
      questions: 1,
      errors: expect.stringMatching(/^warning: .*all write to data.*x-provision.labels\nNothing was changed/),
    });
    expect((await app(line, scaled)).errors.match(/all write to data/g)).toHaveLength(1);
  },
);

test.each([
  ["/etc/localtime", {}, /^$/],
  ["/srv/wiki", {}, /^$/],
  ["/srv/wiki", { PROVISION_COMPOSE_SERVICE: "wiki" }, /^$/],
])("the host path %s with the labels %j gets the warning %s", async (hostPath, labels, warning) => {
  const container = { docker: { image: "wiki:1" }, volumes: [{ hostPath, containerPath: "/a", mode: "RW" }] };
  expect((await app("deploy - --dry-run", { id: "/host-path", labels, container })).errors).toMatch(warning);
});

test.each([
  ["a database", "/var/lib/postgresql/data", "POSTGRES_PASSWORD", 1],
  ["a client with the same env file", "/uploads", "POSTGRES_PASSWORD", 0],
  ["a database", "/var/lib/postgresql/data", "TZ", 0],
])("a deployment of %s on %s that changes %s asks %i times", async (_what, path, name, questions) => {
  const withValue = (value: string) => service("/login/db", path, { instances: 0, env: { [name]: value } });
  await send("PUT", "/v2/apps/login/db", withValue("first"));
  expect(await app("deploy -", withValue("first"), "n")).toMatchObject({ code: 0, questions: 0 });
  const changed = await app("deploy -", withValue("second"), "n");
  expect([changed.code, changed.questions]).toEqual([questions, questions]);
  expect(changed.errors.includes(`services.db.environment: ${name} changed`)).toBe(questions === 1);
});

test("a second writer is confirmed once, and neither a later deploy nor a start asks again", async () => {
  const db = service("/once/db", "/var/lib/postgresql/data", { instances: 2 });
  await send("PUT", "/v2/apps/once/db", db);
  expect(await app("deploy - --dry-run", { ...db, mem: 64 })).toMatchObject({
    code: 0,
    errors: expect.not.stringContaining("a real run needs"),
  });
  await send("PUT", "/v2/apps/twice/wiki", service("/twice/wiki", "/wiki", { instances: 2 }));
  await app("stop /twice/wiki --force");
  await app("start /twice/wiki --timeout 1");
  expect(await countOf("/twice/wiki")).toBe(2);
});

const mount = (source: object, containerPath = "/data", mode = "RW") => ({ ...source, containerPath, mode });
const named = (name: string) => ({ groupVolume: { name } });
const persistent = (name: string) => mount({ persistent: { size: 16 } }, name);

test.each([
  ["renames a group volume", mount(named("a")), mount(named("b")), "a"],
  ["renames a persistent volume", persistent("a"), persistent("b"), "a"],
  ["changes a host path", mount({ hostPath: "/srv/a" }), mount({ hostPath: "/srv/b" }), "/srv/a"],
  ["replaces a host path with a volume", mount({ hostPath: "/srv/a" }), mount(named("a")), "/srv/a"],
  [
    "mounts its data elsewhere",
    mount({ hostPath: "/srv/a" }),
    mount({ hostPath: "/srv/a" }, "/b"),
    undefined,
  ],
  ["stops writing", mount({ hostPath: "/srv/a" }), mount({ hostPath: "/srv/a" }, "/data", "RO"), undefined],
])(
  "without a terminal, a deployment that %s is refused if the app loses its data",
  async (what, from, to, lost) => {
    const id = `/${what.replaceAll(" ", "-")}/app`;
    const mounting = (volume: object) => ({
      id,
      instances: 0,
      container: { docker: { image: "custom:1" }, volumes: [volume] },
    });
    expect((await app("deploy -", mounting(from))).code).toBe(0);
    const { code, errors } = await app("deploy -", mounting(to));
    expect([code, /it would .*start \S+ without its data in (\S+)/.exec(errors)?.[1]]).toEqual([
      lost ? 1 : 0,
      lost,
    ]);
    expect((await app("deploy - --yes", mounting(to))).code).toBe(0);
    expect((await app("deploy -", mounting(to))).code).toBe(0);
  },
);

test("a plan names the risks of a new definition and of an earlier version, for the console", async () => {
  const mounting = (name: string) => ({
    id: "/planned",
    ...idle,
    container: { volumes: [persistent(name)] },
  });
  await send("PUT", "/v2/apps/planned", mounting("old"));
  const { version } = JSON.parse((await app("show /planned --json")).out);
  await send("PUT", "/v2/apps/planned", mounting("new"));
  for (const next of [mounting("old"), { id: "/planned", version }]) {
    const response = await fetch(`${marathon.url}/v2/plan?partialUpdate=false`, {
      method: "PUT",
      body: JSON.stringify([next]),
    });
    expect(await response.json()).toMatchObject({
      changes: [{ risks: [expect.stringContaining("its data in new")] }],
    });
  }
});

test("a group file that drops an app needs confirmation, and a dry run says so", async () => {
  const apps = (...ids: string[]) => ids.map((id) => ({ id, ...idle }));
  await app("deploy -", { id: "team", apps: apps("a", "b"), groups: [{ id: "in", apps: apps("c") }] });
  expect((await app("deploy -", { id: "team", apps: apps("a", "b") })).code).toBe(0);
  const smaller = { id: "team", apps: apps("a") };
  expect(await app("deploy - --dry-run", smaller)).toMatchObject({
    code: 0,
    errors: expect.stringContaining("a real run needs confirmation or --yes: it would destroy /team/b\n"),
  });
  expect((await app("deploy - --force", smaller)).errors).toMatch(/it would destroy \/team\/b\n.*add --yes/s);
  expect((await app("show /team/b")).code).toBe(0);
  expect((await app("deploy - --yes", smaller)).code).toBe(0);
  expect((await app("show /team/b")).code).toBe(1);
});

test("app destroy accepts --yes", async () => {
  await app("deploy -", { id: "gone", ...idle });
  expect((await app("destroy gone --yes")).code).toBe(0);
});
