import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import type { ImageConfig } from "../../../src/cluster/client/image-config.ts";
import type { App } from "../../../src/cluster/client/marathon-client.ts";
import type { Project } from "../../../src/cluster/compose/project.ts";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import {
  type Facts,
  type PathFacts,
  problemText,
  throwIfRejected,
  withSecretNames,
} from "../../../src/cluster/compose/translation.ts";

interface Given extends Pick<Facts, "volumes" | "reservedPorts"> {
  readonly top?: string;
  readonly apps?: object[];
  /** By path in the project, which is /shop. */
  readonly paths?: Record<string, PathFacts["kind"] | PathFacts>;
  readonly images?: Record<string, Partial<ImageConfig>>;
}

/** Translates services in Compose's long form. All environment values count as literals, except those named `SECRET*`. */
function translate(yaml: string, { top = "", paths = {}, images = {}, apps, ...facts }: Given = {}) {
  const services = Object.entries<{ environment?: object }>(parse(yaml) ?? {});
  const project: Project = {
    file: "compose.yml",
    directory: "/shop",
    model: {
      name: "shop",
      services: Object.fromEntries(services.map(([name, keys]) => [name, { image: "app:1", ...keys }])),
      ...parse(top),
    },
    origins: Object.fromEntries(
      services.map(([name, { environment = {} }]) => [
        name,
        {
          literals: Object.keys(environment).filter((key) => !key.startsWith("SECRET")),
          substituted: {},
          relativeMounts: [],
        },
      ]),
    ),
    variables: {},
    warnings: [],
  };
  const empty = { exposedPorts: [], volumes: [], entrypoint: [], cmd: [] };
  const translation = translateProject(project, {
    ...facts,
    apps: apps as App[],
    paths: new Map(
      Object.entries(paths).map(([path, kind]) => [
        `/shop/${path}`,
        typeof kind === "string" ? { kind, archive: Buffer.from(path) } : kind,
      ]),
    ),
    images: new Map(
      Object.entries(images).map(([name, config]) => [`/shop/${name}`, { config: { ...empty, ...config } }]),
    ),
  });
  const app = (name: string) =>
    JSON.parse(JSON.stringify(translation.group.apps.find(({ id }) => id === `/shop/${name}`)));
  const texts = (wanted: string) =>
    translation.problems.filter(({ severity }) => severity === wanted).map(problemText);
  return { ...translation, project, app, errors: texts("error"), warnings: texts("warning") };
}

const bind = (path: string, more = "") =>
  `{type: bind, source: /shop/${path}, target: /mnt/${path}, ${more}}`;
const volume = (name: string, more = "") => `{type: volume, source: ${name}, target: /${name}, ${more}}`;
const containing = (...parts: string[]) => parts.map((part) => expect.stringContaining(part));

describe("a project", () => {
  test("gets a valid app ID for any service name, and keeps the original name in the service's VIP label", () => {
    const { group, app } = translate("{My_db: {expose: ['1']}, tasks: {}}");
    expect(group.apps.map(({ id }) => id)).toEqual(["/shop/my-db", "/shop/tasks-service"]);
    expect(app("my-db").container.portMappings[0].labels).toEqual({ VIP_0: "/my_db.shop:1" });
  });

  test("is rejected if two services would get one ID", () => {
    expect(translate("{a_b: {}, a-b: {}}").errors).toEqual(
      containing("a_b and a-b would both become /shop/a-b"),
    );
  });

  test("without services is rejected, because deploying it would destroy the group's apps", () => {
    expect(translate("").errors).toEqual(containing("no service is enabled"));
  });

  test("has all its errors reported together, including unknown keys and Marathon's validation errors", () => {
    const translation = translate("{a: {future: 1, deploy: {later: 1}, x-mine: 1}, b: {image: 'app:'}}", {
      top: "novel: {}",
    });
    expect(translation.errors).toEqual(
      containing(
        "novel: this version",
        "services.a.future:",
        "services.a.deploy.later:",
        "services.b.image: Marathon rejects",
      ),
    );
    expect(() => throwIfRejected(translation.project, translation)).toThrow(
      expect.objectContaining({ also: expect.objectContaining({ length: 3 }) }),
    );
  });

  test("builds dependencies first, and does not pull an image that another service builds", () => {
    const { builds, pulls } = translate(`
      a: {image: a, build: {context: /a}, depends_on: {b: {}}}
      b: {image: b, build: {context: /b}}
      c: {image: "b:latest"}
      d: {pull_policy: always, platform: linux/amd64, x-provision: {pullSecret: shop/login}}`);
    expect(builds.map(({ appId, spec }) => `${appId} ${spec.context}`)).toEqual([
      "/shop/b /b",
      "/shop/a /a",
      "/shop/c /b",
    ]);
    expect(pulls).toEqual([
      {
        appId: "/shop/d",
        image: "app:1",
        platform: "linux/amd64",
        pull: true,
        pullConfig: { source: "shop/login" },
      },
    ]);
  });

  test("keeps secret values out of the group, and stores a shared value once", () => {
    const translation = translate(
      "{a: {environment: {SECRET: hunter2, MODE: fast}}, b: {environment: {SECRET: hunter2}}}",
    );
    expect(JSON.stringify(translation.group)).not.toContain("hunter2");
    expect(translation.values).toMatchObject([{ label: "SECRET", value: Buffer.from("hunter2") }]);
    const secrets = { SECRET: { source: "shop/auto/x" } };
    expect(withSecretNames(translation, ["shop/auto/x"]).apps).toMatchObject([
      { env: { SECRET: { secret: "SECRET" }, MODE: "fast" }, secrets },
      { secrets },
    ]);
  });

  test("translates a service to the same app regardless of changes to another service", () => {
    const deployed = (other: string) => {
      const translation = translate(
        `{a: {${other}}, b: {environment: {SECRET: b}, volumes: [${bind("data")}]}}`,
      );
      return withSecretNames(
        translation,
        translation.values.map(({ value }) => `shop/auto/${value}`),
      ).apps?.[1];
    };
    expect(deployed("environment: {SECRET: a}, ports: [{target: 1, published: '3000'}]")).toEqual(
      deployed(""),
    );
  });
});

describe("x-provision", () => {
  test("sets host names, canaries, constraints, labels and time limits, with defaults from the top level", () => {
    const { app, errors } = translate(
      "web: {ports: [{target: 80}], x-provision: {hosts: [a.example, b.example], canary: {hold: 5m}, labels: {A: 1}, deadline: '90'}}",
      { top: "x-provision: {drain: 1m, deadline: 1h, constraints: [[rack, MAX_PER, 2]]}" },
    );
    expect(errors).toEqual([]);
    expect(app("web")).toMatchObject({
      labels: { HAPROXY_0_VHOST: "a.example,b.example", A: "1" },
      constraints: [["rack", "MAX_PER", "2"]],
      upgradeStrategy: { canary: { instances: 1, holdSeconds: 300 }, deadlineSeconds: 90, drainSeconds: 60 },
    });
  });

  test.each([
    ["{host: a}", "x-provision.host: unknown setting; use hosts"],
    ["{hosts: ['https://a']}", "x-provision.hosts.0: must be a host name"],
    ["{hosts: [a]}", "needs a published TCP port"],
    ["{drain: soon}", "x-provision.drain: must be a duration"],
    ["{canary: {holdSeconds: 1}}", "x-provision.canary.holdSeconds: unknown setting"],
    ["{constraints: [[hostname, NEAR]]}", "x-provision.constraints: Marathon rejects"],
    ["{labels: {HAPROXY_0_IDLE_TIMEOUT: soon}}, ports: [{target: 80}]", "HAPROXY_0_IDLE_TIMEOUT"],
    [`{canary: {}}, volumes: [${volume("data")}]`, "stops first because of its volume"],
  ])("rejects %s", (settings, error) => {
    expect(translate(`web: {x-provision: ${settings}}`).errors).toEqual(containing(error));
  });

  test("rejects a per-service setting at the top level", () => {
    const { errors } = translate("web: {}", { top: "x-provision: {hosts: [a]}" });
    expect(errors).toEqual(containing("applies to one service"));
  });
});

describe("ports", () => {
  const portsOf = (app) => (app.container.portMappings ?? []).map(({ containerPort }) => containerPort);

  test("are an empty list for a worker, so that Marathon adds none", () => {
    expect(translate("worker: {}").app("worker").container.portMappings).toEqual([]);
  });

  test("come from the image, and from addresses in other services' variables, commands and files", () => {
    const { app } = translate(
      `
      db: {container_name: store}
      web:
        environment: {SECRET: "postgres://db:4321@db:6000/x", DB_HOST: db, DB_PORT: "6001", URL: "http://db/", OTHER: "mydb:1 db:99999"}
        command: [--to=store:6002]
        volumes: [${bind("conf", "read_only: true")}]`,
      {
        images: { db: { exposedPorts: ["5432/tcp", "53/udp"] } },
        paths: { conf: { kind: "file", archive: Buffer.from("x"), text: "server db:6003;" } },
      },
    );
    expect(portsOf(app("db"))).toEqual([80, 5432, 6000, 6001, 6002, 6003]);
  });

  test("a public service lists its first published port first, and its unpublished ports are marked internal", () => {
    const { app, endpoints } = translate(
      "web: {expose: ['1'], ports: [{target: 2, host_ip: 10.0.0.1}, {target: 3, published: '3000'}]}",
    );
    expect(portsOf(app("web"))).toEqual([3, 1, 2]);
    expect(app("web").container.portMappings.map(({ labels }) => labels.PROVISION_INTERNAL)).toEqual([
      undefined,
      "true",
      "true",
    ]);
    expect(endpoints).toMatchObject([{ appId: "/shop/web", portIndex: 0, port: 3000 }]);
  });

  test("a published port is replaced by an assigned one if the cluster or any other service already uses it", () => {
    const published = [443, 31500, 7000, 3000, 3001].map((port) => `{target: 80, published: '${port}'}`);
    const { endpoints, warnings, errors } = translate(
      `{a: {ports: [${published}]}, b: {ports: [${published[4]}]}}`,
      {
        reservedPorts: [7000],
        apps: [
          { id: "/shop2/a", ports: [3000] },
          { id: "/shop/a", ports: [3001] },
        ],
      },
    );
    expect(endpoints.map(({ port }) => port)).toEqual([
      undefined,
      undefined,
      undefined,
      undefined,
      3001,
      undefined,
    ]);
    expect(warnings.slice(-2)).toEqual(containing("/shop2/a uses port 3000", "/shop/a uses port 3001"));
    expect(errors).toEqual([]);
  });
});

describe("a mount from the project", () => {
  test.each([
    ["missing", "", { groupVolume: { name: "dir.x" } }, []],
    ["empty", "", { groupVolume: { name: "dir.x" } }, []],
    ["ignored", "", { groupVolume: { name: "dir.x" } }, ["are not copied"]],
    ["tracked", "", { unpack: "directory" }, ["mounted read-only"]],
    ["file", "", { unpack: "file" }, ["mounted read-only"]],
    ["file", "read_only: true", { unpack: "file" }, []],
    ["ignored", "read_only: true", { unpack: "directory" }, []],
    ["untracked", "read_only: true", { unpack: "directory" }, []],
    ["missing", "read_only: true", { hostPath: "empty", mode: "RO" }, ["does not exist"]],
  ] as const)(
    "a mounted path becomes a data volume or a read-only copy depending on its state (path: %s, options: {%s}, volume: %j)",
    (kind, options, expected, parts) => {
      const { app, warnings, errors } = translate(`web: {volumes: [${bind("x", options)}]}`, {
        paths: { x: kind },
      });
      expect(app("web").container.volumes).toMatchObject([expected]);
      expect([...warnings, ...errors]).toEqual(containing(...parts));
    },
  );

  test("an untracked path is rejected until the user marks it as read-only configuration or as data", () => {
    const [services, paths] = [`web: {volumes: [${bind("x")}]}`, { x: "untracked" } as const];
    expect(translate(services, { paths }).errors).toEqual(
      containing("add :ro to upload it, or x-provision: {data: [./x]}"),
    );
    expect(
      translate(services, { paths, top: "x-provision: {data: [./x]}" }).app("web").container.volumes,
    ).toMatchObject([{ groupVolume: { name: "dir.x" } }]);
  });

  test("is rejected if it cannot be packed, or is missing and must not be created", () => {
    const { errors } = translate(
      `web: {volumes: [${bind("x", "read_only: true")}, ${bind("y", "bind: {create_host_path: false}")}]}`,
      {
        paths: { x: { kind: "tracked", failure: "too large" }, y: "missing" },
      },
    );
    expect(errors).toEqual(containing("cannot upload ./x: too large", "./y does not exist"));
  });

  test.each([
    { volumes: ["dir.x"] },
    { apps: [{ id: "/shop/old", ports: [], container: { volumes: [{ groupVolume: { name: "dir.x" } }] } }] },
  ])(
    "stays a data volume if the cluster already has that volume, even if Git tracks the path (cluster: %j)",
    (facts) => {
      const { app } = translate(`web: {volumes: [${bind("x")}]}`, { paths: { x: "tracked" }, ...facts });
      expect(app("web").container.volumes).toMatchObject([{ groupVolume: { name: "dir.x" } }]);
    },
  );

  test("uses another service's volume if it mounts a subdirectory of that service's path, even read-only", () => {
    const { app } = translate(
      `{a: {volumes: [${bind("x")}]}, b: {volumes: [${bind("x/y", "read_only: true")}]}}`,
    );
    expect(app("b").container.volumes).toMatchObject([
      { mode: "RO", groupVolume: { name: "dir.x", subPath: "y" } },
    ]);
  });

  test("keeps its data when a mount of its parent is added or removed", () => {
    const inner = `b: {volumes: [${bind("x/y")}]}`;
    const volumeOf = (services: string, name: string) =>
      translate(services, { volumes: [name], paths: { "x/y": "missing" } }).app("b").container.volumes[0]
        .groupVolume;
    expect(volumeOf(`{a: {volumes: [${bind("x")}]}, ${inner}}`, "dir.x.y")).toEqual({ name: "dir.x.y" });
    expect(volumeOf(inner, "dir.x")).toEqual({ name: "dir.x", subPath: "y" });
  });

  test("never shares a volume with a different path", () => {
    const paths = ["a/b", "a.b", "a b", "a-b", "é", "è", `${"x".repeat(120)}1`, `${"x".repeat(120)}2`];
    const { app, errors } = translate(`web: {volumes: [${paths.map((path) => bind(path))}]}`);
    expect(new Set(app("web").container.volumes.map(({ groupVolume }) => groupVolume.name)).size).toBe(
      paths.length,
    );
    expect(errors).toEqual([]);
  });
});

describe("an image's settings", () => {
  test("each VOLUME that no mount covers gets an anonymous volume, unless the service has replicas", () => {
    const images = { db: { volumes: ["/data/", "/tmp", "/log"] } };
    const keys = `volumes: [${volume("data")}], tmpfs: [/tmp]`;
    expect(
      translate(`db: {${keys}}`, { images })
        .app("db")
        .container.volumes.map(({ groupVolume }) => groupVolume.name),
    ).toEqual(["data", "anonymous.db.log"]);
    const { app, warnings } = translate(`db: {${keys}, scale: 2}`, { images });
    expect(app("db").container.volumes).toHaveLength(1);
    expect(warnings).toEqual(containing("each replica gets its own empty /log"));
  });

  test("supply the health check, whose fields the service overrides or disables", () => {
    const images = { db: { healthcheck: { test: ["CMD", "ok"], intervalSeconds: 7, retries: 9 } } };
    expect(translate("db: {healthcheck: {retries: 2}}", { images }).app("db").healthChecks).toMatchObject([
      { command: { args: ["ok"] }, intervalSeconds: 7, maxConsecutiveFailures: 2 },
    ]);
    expect(translate("db: {healthcheck: {test: [NONE]}}", { images }).app("db").healthChecks).toBeUndefined();
  });

  test("depending on a service with service_healthy is rejected if neither it nor its image has a health check", () => {
    const services = "{db: {}, web: {depends_on: {db: {condition: service_healthy}}}}";
    expect(translate(services).errors).toEqual([]);
    expect(translate(services, { images: { db: {} } }).errors).toEqual(containing("db has no health check"));
  });

  test("supply the command when the entrypoint is cleared", () => {
    expect(translate("a: {entrypoint: []}", { images: { a: { cmd: ["serve"] } } }).app("a").args).toEqual([
      "serve",
    ]);
  });
});

describe("an update", () => {
  const data = `volumes: [${volume("data")}]`;
  const reader = `volumes: [${volume("data", "read_only: true")}]`;

  test.each([
    ["no volume", "a: {}", 1],
    ["a volume that only it writes", `{a: {${data}}, b: {${reader}}}`, 0],
    ["a volume that it only reads", `a: {${reader}}`, 1],
    ["a volume that another service writes", `{a: {${data}}, b: {${data}}}`, 1],
    [
      "a volume that a migration writes",
      `{a: {${data}, depends_on: {b: {condition: service_completed_successfully}}}, b: {${data}}}`,
      0,
    ],
    ["a volume and replicas", `a: {${data}, scale: 2}`, 1],
    ["a volume and start-first", `a: {${data}, deploy: {update_config: {order: start-first}}}`, 1],
    ["a host path", "a: {volumes: [{type: bind, source: /srv, target: /srv}]}", 0],
    ["Docker's socket", "a: {volumes: [{type: bind, source: /var/run/docker.sock, target: /s}]}", 1],
  ])(
    "for a service with %s (%s), minimumHealthCapacity and maximumOverCapacity are both %d",
    (_, services, capacity) => {
      const { app, errors } = translate(services);
      expect(app("a").upgradeStrategy).toMatchObject({
        minimumHealthCapacity: capacity,
        maximumOverCapacity: capacity,
      });
      expect(errors).toEqual([]);
    },
  );

  test("never runs two instances of a database image on its data, even if a backup service can write to it", () => {
    const { app } = translate(`{db: {${data}}, backup: {${data}}}`, {
      images: { db: { volumes: ["/data"] } },
    });
    expect(app("db").upgradeStrategy.maximumOverCapacity).toBe(0);
  });

  test("a service_completed_successfully dependency runs to completion, restarts only on failure and has no health check", () => {
    const { app, warnings, errors } = translate(`
      migrate: {restart: always, healthcheck: {test: [CMD, ok]}}
      web: {depends_on: {migrate: {condition: service_completed_successfully}}}`);
    expect(app("migrate")).toMatchObject({ runToCompletion: true, restartPolicy: "on-failure" });
    expect(app("migrate").healthChecks).toBeUndefined();
    expect([...warnings, ...errors]).toEqual(containing("healthcheck: ignored", "treated as on-failure"));
  });
});
