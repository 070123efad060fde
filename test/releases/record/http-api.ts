/** Records the routes of the three daemons and the JSON fields of their responses. */
import { join } from "node:path";
import type { RunningStandalone } from "../../../src/cluster/standalone/standalone.ts";
import type { createServer } from "../../../src/scheduler/http/http-server.ts";
import { addNames, fieldPaths, type Manifest } from "./manifest.ts";
import { deploySampleApps, requestJson, startCluster } from "./sample-cluster.ts";
import type { SourceTree } from "./source-tree.ts";

/** In the order in which a standalone cluster starts them. */
const daemons = ["master", "agent", "marathon"] as const;
const paths = {
  master: [
    "/state",
    "/state-summary",
    "/slaves",
    "/frameworks",
    "/tasks",
    "/roles",
    "/version",
    "/metrics/snapshot",
  ],
  agent: ["/state", "/version", "/metrics/snapshot"],
  marathon: [
    "/v2/apps",
    "/v2/apps?embed=apps.tasks&embed=apps.counts&embed=apps.deployments&embed=apps.lastTaskFailure&embed=apps.taskStats",
    "/v2/apps/shop/web",
    "/v2/apps/shop/web/tasks",
    "/v2/apps/shop/web/versions",
    "/v2/groups",
    "/v2/groups/shop",
    "/v2/tasks",
    "/v2/deployments",
    "/v2/queue?embed=lastUnusedOffers",
    "/v2/info",
    "/v2/leader",
    "/metrics",
  ],
};
const operatorCalls = [
  "GET_HEALTH",
  "GET_VERSION",
  "GET_MASTER",
  "GET_AGENTS",
  "GET_FRAMEWORKS",
  "GET_TASKS",
];
const changes: readonly (readonly [method: string, path: string, body?: object])[] = [
  ["POST", "/v2/apps", { id: "/idle", cmd: "true", instances: 0 }],
  ["PUT", "/v2/apps/idle?force=true", { mem: 32 }],
  ["POST", "/v2/apps/idle/restart?force=true"],
  ["DELETE", "/v2/apps/idle?force=true"],
  ["POST", "/v2/groups", { id: "/empty" }],
  ["DELETE", "/v2/groups/empty?force=true"],
  ["DELETE", "/v2/apps/shop/web/tasks"],
];
/** Offers are outstanding for milliseconds at a time, so a response may or may not include one. */
const transientField = /(offers\[\]|offered_resources\w*(\[\])?)\./;

/** Returns a manifest that is filled when the daemons start. */
export function watchRoutes(tree: SourceTree): Manifest {
  const manifest: Manifest = {};
  tree.intercept<typeof createServer>(
    "src/scheduler/http/http-server.ts",
    "createServer",
    (original) => (options) => {
      // Clients do not see the names of path parameters.
      const routes = options.routes.map(
        ({ method, path }) => `${method} ${path.replace(/([:*])\w+/g, "$1")}`,
      );
      manifest[`routes ${daemons[Object.keys(manifest).length]}`] = routes;
      return original(options);
    },
  );
  return manifest;
}

export async function recordResponses(tree: SourceTree): Promise<Manifest> {
  const cluster = await startCluster(tree, join(tree.scratch, "standalone"));
  try {
    const stream = await fetch(`${cluster.marathon.url}/v2/events`, {
      headers: { accept: "text/event-stream" },
      signal: AbortSignal.timeout(120_000),
    });
    await deploySampleApps(cluster);
    return {
      ...(await recordAppCommands(tree, cluster.marathon.url)),
      ...(await recordRequests(cluster)),
      ...(await recordEvents(stream)),
    };
  } finally {
    await cluster.stop({ keepTasks: false });
  }
}

async function recordAppCommands(tree: SourceTree, url: string): Promise<Manifest> {
  const manifest: Manifest = {};
  for (const command of ["app list --json", "app show /shop/web --json"]) {
    const { stdout } = await tree.run([...command.split(" "), "--url", url]);
    manifest[`output ${command}`] = fieldPaths(JSON.parse(stdout));
  }
  return manifest;
}

async function recordRequests(cluster: RunningStandalone): Promise<Manifest> {
  const manifest: Manifest = {};
  const record = (section: string, body: unknown): void =>
    addNames(
      manifest,
      `response ${section}`,
      fieldPaths(body).filter((path) => !transientField.test(path)),
    );
  for (const daemon of daemons)
    for (const path of paths[daemon])
      record(`${daemon} GET ${path}`, await requestJson(cluster[daemon].url + path));
  for (const type of operatorCalls)
    record(`master ${type}`, await requestJson(`${cluster.master.url}/api/v1`, "POST", { type }));
  for (const [method, path, body] of changes)
    record(`marathon ${method} ${path}`, await requestJson(cluster.marathon.url + path, method, body));
  return manifest;
}

/** Reads Marathon's events up to the kill that the last of `changes` causes. */
async function recordEvents({ body }: Response): Promise<Manifest> {
  const manifest: Manifest = {};
  let partial = "";
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const lines = (partial + chunk).split("\n");
    partial = lines.pop() ?? "";
    for (const line of lines.filter((each) => each.startsWith("data:"))) {
      const event = JSON.parse(line.slice("data:".length));
      // Marathon may register before or after the stream is attached.
      if (event.eventType === "scheduler_registered_event") continue;
      addNames(manifest, `marathon event ${event.eventType}`, fieldPaths(event));
      if (event.taskStatus === "TASK_KILLED") return manifest;
    }
  }
  throw new Error("the event stream ended before the task was killed");
}
