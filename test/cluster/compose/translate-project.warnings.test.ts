import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import type { App } from "../../../src/cluster/client/marathon-client.ts";
import type { Origins, Project } from "../../../src/cluster/compose/project.ts";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import { type PathFacts, problemText } from "../../../src/cluster/compose/translation.ts";

interface Given {
  readonly origins?: Partial<Origins>;
  readonly paths?: Record<string, PathFacts["kind"]>;
  /** The service's app on the cluster. */
  readonly deployed?: object;
}

/** Translates the service `web` of a project in /shop. */
function translate(keys: string, { origins, paths = {}, deployed }: Given = {}) {
  const project: Project = {
    file: "compose.yml",
    directory: "/shop",
    model: { name: "shop", services: { web: { image: "app:1", ...parse(`{${keys}}`) } } },
    origins: { web: { literals: [], substitutions: [], mounts: {}, hasShortPorts: false, ...origins } },
    variables: {},
    warnings: [],
  };
  const { group, problems } = translateProject(project, {
    paths: new Map(Object.entries(paths).map(([path, kind]) => [path, { kind, archive: Buffer.from(path) }])),
    apps: deployed && [{ id: "/shop/web", ports: [], ...deployed } as unknown as App],
  });
  return { app: group.apps[0], texts: problems.map(problemText) };
}

const bind = (source: string, isReadOnly = false) =>
  `volumes: [{type: bind, source: ${source}, target: /mnt, read_only: ${isReadOnly}}]`;

test("a port in host mode gets a warning about the client's address", () => {
  expect(translate("ports: [{target: 80, mode: host}]").texts).toEqual([
    expect.stringMatching(/ports.mode.*client's address, in X-Forwarded-For/),
  ]);
});

describe("a path on the agent", () => {
  test.each([
    bind("/etc/localtime", true),
    bind("/etc/ssl/certs", true),
    bind("/lib/modules"),
    `${bind("/srv/data")}, x-provision: {constraints: [[hostname, IS, node1]]}`,
    `${bind("/srv/data")}, deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}`,
    `${bind("/srv/data")}, x-provision: {labels: {PROVISION_PIN_HOST_PATHS: "false"}}`,
  ])("gets no warning with %s", (keys) => {
    expect(translate(keys).texts).toEqual([]);
  });

  test("that is read-only gets no advice on volumes", () => {
    expect(translate(bind("/srv/conf", true)).texts).toEqual([
      expect.stringMatching(/from the agent.*relative path$/),
    ]);
  });

  test("that is written to gets one warning that the service stays there", () => {
    expect(translate(bind("/srv/data")).texts).toEqual([
      expect.stringMatching(/stays on the agent.*data there$/),
    ]);
  });
});

test.each([
  ["/shop/src", "tracked"],
  ["/shop", "tracked"],
  ["/shop", "untracked"],
] as const)("the source mount %s (%s) is never suggested as data", (path, kind) => {
  const { texts } = translate(bind(path), { paths: { [path]: kind } });
  expect(texts).toEqual([expect.stringContaining("add :ro")]);
  expect(texts[0]).not.toContain("x-provision");
});

describe("a reverse proxy", () => {
  const ports = "ports: [{target: 80, published: '80'}, {target: 443, published: '443'}]";

  test.each([
    [
      `image: 'traefik:v3', ${ports}, ${bind("/var/run/docker.sock")}`,
      /80 and 443.*docker\.sock.*x-provision\.hosts/,
    ],
    ["image: docker.io/library/caddy, network_mode: host", /80 and 443.*x-provision\.hosts/],
  ])("gets a single warning with %s", (keys, text) => {
    expect(translate(keys).texts).toEqual([expect.stringMatching(text)]);
  });

  test("gets none once it is behind the ingress", () => {
    const keys = "image: caddy, ports: [{target: 80, published: '80'}], x-provision: {hosts: [a.example]}";
    expect(translate(keys).texts).toEqual([]);
  });

  test("is not recognized by its publisher's name", () => {
    expect(translate(`image: traefik/whoami, ${ports}`).texts.join()).not.toContain("proxy");
  });
});

describe("a service that was deployed with a Compose that could not print the project as written", () => {
  test("keeps its literals as secrets, so that it does not restart", () => {
    const envOf = (env: object) =>
      translate("environment: {A: a, B: b}", { origins: { literals: ["A", "B"] }, deployed: { env } }).app
        ?.env;
    const secrets = { A: { secret: "A" }, B: { secret: "B" } };
    expect(envOf(secrets)).toEqual(secrets);
    expect(envOf({ ...secrets, A: "a" })).toEqual({ A: "a", B: "b" });
  });

  test("keeps the path on the agent that holds its data", () => {
    const origins = { mounts: { "/mnt": { isRelative: true, options: [], isRequired: false } } };
    const container = { volumes: [{ containerPath: "/mnt", hostPath: "/data", mode: "RW" }] };
    expect(translate(bind("/data"), { origins, deployed: { container } }).app).toMatchObject({ container });
    expect(translate(bind("/data"), { origins }).app).toMatchObject({
      container: { volumes: [{ groupVolume: {} }] },
    });
  });
});

test("create_host_path: false rejects a missing path even if Compose does not print the option", () => {
  const origins = { mounts: { "/mnt": { isRelative: true, options: [], isRequired: true } } };
  expect(translate(bind("/shop/x"), { origins, paths: { "/shop/x": "missing" } }).texts).toEqual([
    expect.stringContaining("./x does not exist; create it"),
  ]);
});

test("create_host_path: false requires a path on the agent", () => {
  const { app } = translate(
    "volumes: [{type: bind, source: /mnt/disk, target: /data/, bind: {create_host_path: false}}]",
  );
  expect(app.container.docker.parameters).toContainEqual({
    key: "label",
    value: "provision.required-path=/data",
  });
});

describe("x-provision.autoscale", () => {
  const scaled = (settings: string, keys = "") =>
    translate(`x-provision: {autoscale: {${settings}}}, ${keys}`);
  const data = "volumes: [{type: volume, source: files, target: /files}]";

  test("becomes the app's field, also from interpolated strings", () => {
    const { app, texts } = scaled(
      'min: "2", max: 10, cpus: "0.5", requests: 20, shrinkAfter: 2m',
      "ports: [{target: 80}]",
    );
    expect([app.autoscale, texts]).toEqual([
      { min: 2, max: 10, cpus: 0.5, requests: 20, shrinkAfterSeconds: 120 },
      [],
    ]);
    expect(scaled("max: 3, cpus: 1", `${data}, deploy: {replicas: 2}`).texts).toEqual([]);
  });

  test.each([
    ["cpus: 1", "", /autoscale.max: must be 1 or more/],
    ["min: 0, max: 2, cpus: 1", "", /autoscale.min: must be 1 or more/],
    ["min: 3, max: 2, cpus: 1", "", /x-provision.autoscale: .*got 2, expected 3 or more/],
    ["max: 2, cpu: 1", "", /autoscale.cpu: unknown setting; use cpus/],
    ["max: 2, cpus: 50%", "", /autoscale.cpus: must be a number/],
    ["max: 2, cpus: 1, shrinkAfter: 1s", "", /must be from 30s to 1h/],
    ["max: 2, cpus: 70", "", /^services.web.x-provision.autoscale.cpus: .*write 0.7 for 70%/],
    [
      "max: 2, requests: 5",
      "ports: [{target: 22}]",
      /autoscale.requests: .*no public port is known to speak HTTP/,
    ],
    ["max: 2, requests: 5", "", /only HTTP requests to a published port or a host name count/],
    [
      "max: 2, cpus: 1",
      data,
      /only writer of its volume at \/files; if several instances can share it, set deploy.replicas/,
    ],
    [
      "max: 2, cpus: 1",
      "deploy: {replicas: 5}",
      /deploy.replicas: ignored: the service autoscales from 1 to 2/,
    ],
  ])("{%s} with {%s} is reported", (settings, keys, text) => {
    expect(scaled(settings, keys).texts).toEqual([expect.stringMatching(text)]);
  });
});

describe("labels and update settings", () => {
  const port = "ports: [{target: 80}]";

  test("a host name in deploy.labels reaches the app", () => {
    const { app, texts } = translate(`${port}, deploy: {labels: {HAPROXY_0_VHOST: a.example.com}}`);
    expect([app.labels.HAPROXY_0_VHOST, texts]).toEqual(["a.example.com", []]);
  });

  test.each([
    [
      `${port}, deploy: {labels: {HAPROXY_1_VHOST: a}}`,
      "deploy.labels.HAPROXY_1_VHOST: has no effect: the app has one port",
    ],
    [
      `${port}, x-provision: {labels: {HAPROXY_0_STICKI: "true"}}`,
      "x-provision.labels.HAPROXY_0_STICKI: has no effect: did you mean",
    ],
    [
      `${port}, x-provision: {hosts: [a], labels: {HAPROXY_0_VHOST: b}}`,
      "names other hosts for the same port",
    ],
    [`${port}, deploy: {labels: {PROVISION_INTERNAL: "true"}}`, "list the port under expose"],
    [
      "volumes: [{type: bind, source: /mnt, target: /m, read_only: true, bind: {propagation: rshared}}]",
      "rshared is unsupported",
    ],
  ])("{%s} is reported", (keys, text) => {
    expect(translate(keys).texts).toContainEqual(expect.stringContaining(text));
  });

  test.each([
    [2, 1],
    [3, 1],
    [100, 93],
  ])("of %i stop-first replicas, %i stop at once", (replicas, parallelism) => {
    const { app } = translate(
      `deploy: {replicas: ${replicas}, update_config: {order: stop-first, parallelism: ${parallelism}}}`,
    );
    expect(Math.ceil(replicas * app.upgradeStrategy.minimumHealthCapacity)).toBe(replicas - parallelism);
  });
});
