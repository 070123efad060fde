/**
 * Small projects, and the events that they go through. Each scenario returns what a container or its user can observe,
 * and does not know on which platform it runs.
 */
import { vi } from "vitest";
import type { Platform } from "./platforms.ts";

export interface Images {
  readonly busybox: string;
  /** Pushes an image with this text in /build to the tag, and returns the tag's name. */
  publish(tag: string, build: string): Promise<string>;
}

export type Scenario = (platform: Platform, images: Images) => Promise<Record<string, unknown>>;

const service = (image: string, script: string, more: object = {}) => ({
  image,
  init: true,
  stop_grace_period: "1s",
  volumes: ["data:/data"],
  command: ["sh", "-c", script],
  ...more,
});

/** Logs its start with `details`, and exits with the code in /data/NAME.exit once that exists. */
const server = (name: string, details = "") =>
  `echo ${details} >>/data/${name}; until [ -s /data/${name}.exit ]; do sleep 0.2; done
   code=$(cat /data/${name}.exit); rm /data/${name}.exit; exit $code`;

const idle = "exec sleep 9999";
const after = (name: string, condition = "service_completed_successfully") => ({
  depends_on: { [name]: { condition } },
});

/** Reads and writes the volume through a service that does nothing else. */
function observe(platform: Platform) {
  /** Waits up to a minute for `count` lines. It polls in the container, because each `exec` costs much CPU time. */
  const started = async (file: string, count: number) => {
    const script = `touch /data/${file}
      for attempt in $(seq 120); do
        [ $(wc -l </data/${file}) -lt ${count} ] || exec sed 's/^/:/' /data/${file}
        sleep 0.5
      done
      echo "/data/${file} has fewer than ${count} lines" >&2; exit 1`;
    return (await platform.exec("observer", script))
      .split("\n")
      .filter(Boolean)
      .map((line) => line.slice(1));
  };
  const lines = (file: string) => started(file, 0);
  const exit = (name: string, code: number) => platform.exec("observer", `echo ${code} >/data/${name}.exit`);
  return { lines, started, exit };
}

const lifecycle: Scenario = async (platform, { busybox }) => {
  const { lines, started, exit } = observe(platform);
  platform.write("conf/site.conf", "site\n");
  platform.write("conf/.hidden", "hidden\n");
  platform.write("conf/hook", "#!/bin/sh\necho hook\n", 0o755);
  platform.write("settings.ini", "settings\n");
  const project = (release: number) => ({
    services: {
      observer: service(busybox, idle),
      app: service(busybox, `echo >>/own; ${server("app", "$(hostname) $(wc -l </own)")}`, {
        restart: "unless-stopped",
        environment: { RELEASE: release },
        volumes: ["data:/data", "./conf:/conf:ro", "./settings.ini:/settings.ini"],
      }),
      finishing: service(busybox, server("finishing")),
      failing: service(busybox, server("failing")),
      never: service(busybox, server("never"), { restart: "no" }),
    },
    volumes: { data: {} },
  });
  const isStarted = await platform.up(project(1));
  const files = await platform.exec("app", "cat /conf/site.conf /conf/.hidden /settings.ini; /conf/hook");
  const write = await platform.exec("app", "(: >>/settings.ini) 2>/dev/null && echo yes || echo no");
  const isRedeployed = await platform.up(project(1));
  const startsAfterRedeploy = (await lines("app")).length;
  await Promise.all([exit("finishing", 0), exit("failing", 1), exit("never", 1)]);
  // Once the app has restarted this often, any restart of the other three has happened too.
  for (const [index, code] of [1, 1, 1, 0].entries()) {
    await exit("app", code);
    await started("app", index + 2);
  }
  const restarts = async (name: string) => (await lines(name)).length - 1;
  const observed = {
    "first start: succeeds": isStarted,
    "first start: mounted files": files,
    "first start: a mounted project file is writable": write,
    "unchanged redeploy: succeeds": isRedeployed,
    "unchanged redeploy: starts of a server": startsAfterRedeploy,
    "crash: restarts without a restart key": await restarts("failing"),
    'crash: restarts with restart: "no"': await restarts("never"),
    "clean exit: restarts without a restart key": await restarts("finishing"),
  };
  const isReleased = await platform.up(project(2));
  const starts = (await started("app", 6)).map((line) => line.split(" "));
  return {
    ...observed,
    "crash: host names": new Set(starts.slice(0, 5).map(([name]) => name)).size,
    "crash: files outside volumes are kept": starts[1][1] === "2",
    "release: succeeds": isReleased,
    "release: the host name is kept": starts[5][0] === starts[0][0],
    "release: files outside volumes are kept": starts[5][1] !== "1",
  };
};

const oneShots: Scenario = async (platform, { busybox }) => {
  const { lines, started } = observe(platform);
  const project = (volume: string, migration = "true") => {
    const own = (script: string, more: object = {}) =>
      service(busybox, script, { volumes: [`${volume}:/data`], ...more });
    return {
      services: {
        observer: own(idle),
        // Only the database mounts the volume that is replaced, and the one-shot services reach it over the network.
        db: own("exec nc -ll -p 7000 -e sh -c 'head -1 >>/data/rows'", {
          expose: ["7000"],
          healthcheck: { test: "netstat -ltn | grep -q 7000", interval: "1s" },
        }),
        migrate: own(`${migration} && echo schema | nc db 7000`, {
          volumes: [],
          restart: "no",
          ...after("db", "service_healthy"),
        }),
        seed: own("echo seed | nc db 7000", { volumes: [], ...after("migrate") }),
        web: own(server("web"), after("seed")),
      },
      volumes: { [volume]: {} },
    };
  };
  await platform.up(project("first"));
  await started("web", 1);
  const first = await lines("rows");
  await platform.up(project("first"));
  const again = (await lines("rows")).slice(first.length);
  const isReplaced = await platform.up(project("second"), { isConfirmed: true });
  return {
    "first start: one-shot services that ran": first,
    "unchanged redeploy: one-shot services that ran": again,
    "new volume: succeeds": isReplaced,
    "new volume: one-shot services that ran": await lines("rows"),
    "failed migration: succeeds": await platform.up(project("second", "false")),
  };
};

const movedTag: Scenario = async (platform, { busybox, publish }) => {
  const { lines, started, exit } = observe(platform);
  const push = (build: string) => publish(`${platform.constructor.name.toLowerCase()}-moving`, build);
  const image = await push("1");
  const project = {
    services: {
      observer: service(busybox, idle),
      migrate: service(image, "cat /build >/data/schema"),
      web: service(image, server("web", "build $(cat /build) schema $(cat /data/schema)"), {
        pull_policy: "always",
        restart: "always",
        ...after("migrate"),
      }),
    },
    volumes: { data: {} },
  };
  await platform.up(project);
  await started("web", 1);
  await push("2");
  const isReleased = await platform.up(project);
  await started("web", 2);
  await push("3");
  await exit("web", 1);
  await started("web", 3);
  return {
    "moved tag: succeeds": isReleased,
    "moved tag: starts after a deploy and a crash": await lines("web"),
  };
};

const slowDependency: Scenario = async (platform, { busybox }) => {
  const { started } = observe(platform);
  // The store listens only once its client has failed more often than a release may.
  const store = `touch /data/attempts; until [ $(wc -l </data/attempts) -ge 5 ]; do sleep 0.2; done
    mkdir /www; echo ready >/www/index.html; exec httpd -f -p 7000 -h /www`;
  const client = `echo >>/data/attempts; timeout 1 wget -qO /tmp/answer http://store:7000/ || exit 1
    cat /tmp/answer >>/data/client; ${idle}`;
  const isStarted = await platform.up({
    services: {
      observer: service(busybox, idle),
      store: service(busybox, store, { expose: ["7000"] }),
      client: service(busybox, client, { restart: "always", ...after("store", "service_started") }),
    },
    volumes: { data: {} },
  });
  return { "slow dependency: succeeds": isStarted, "slow dependency: response": await started("client", 1) };
};

const brokenRelease: Scenario = async (platform, { busybox }) => {
  const project = (script: string, more: object = {}) => ({
    services: {
      web: service(busybox, script, {
        restart: "always",
        // Docker Compose must not open a port on this machine's network.
        ports: [platform.constructor.name === "Cluster" ? "7000" : "127.0.0.1::7000"],
        ...more,
      }),
    },
    volumes: { data: {} },
  });
  // Only the broken release has a short deadline, which a working one could miss on a busy machine.
  const broken = project(idle, { "x-provision": { deadline: "20s" } });
  return {
    "the release before it: succeeds": await platform.up(project("exec httpd -f -p 7000")),
    "a release that never listens: succeeds": await platform.up(broken),
    "a release that never listens: listeners": await platform.exec(
      "web",
      "netstat -ltn | grep -c :7000 || true",
    ),
  };
};

const network: Scenario = async (platform, { busybox }) => {
  platform.write("www/cgi-bin/peer", '#!/bin/sh\necho; echo "$REMOTE_ADDR"\n', 0o755);
  const isStarted = await platform.up({
    services: {
      client: service(busybox, idle, { volumes: [] }),
      // The project mentions the port nowhere else.
      server: service(busybox, "exec httpd -f -p 0.0.0.0:7001 -h /www", { volumes: ["./www:/www:ro"] }),
    },
  });
  const get = (port: number) =>
    platform.exec("client", `timeout 5 wget -qO- http://server:${port}/cgi-bin/peer 2>&1 || true`);
  const peer = await vi.waitUntil(async () => /^[\d.]+$/.exec(await get(7001))?.[0], {
    timeout: 30_000,
    interval: 500,
  });
  return {
    "network: succeeds": isStarted,
    "network: an undeclared port sees the client's address": (
      await platform.exec("client", "ip -4 address")
    ).includes(`inet ${peer}/`),
    "network: a closed port refuses": (await get(7002)).includes("Connection refused"),
  };
};

export const scenarios = {
  lifecycle,
  "one-shots": oneShots,
  "moved-tag": movedTag,
  "slow-dependency": slowDependency,
  "broken-release": brokenRelease,
  network,
};
