/** Sample Compose projects, and the state of Marathon and the master that 5129f037b added. They need Docker. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ClusterUrls, requestJson } from "./sample-cluster.ts";

export const composeImage = "provision-test.invalid/released:1";

/** Uses a variable as a whole value, inside a longer one, with a fallback, outside `environment`, and through `env_file`. */
const shop = `name: shop
services:
  web:
    image: ${composeImage}
    command: [sleep, "900"]
    network_mode: none
    stop_grace_period: 1s
    deploy: {replicas: "\${REPLICAS:-1}", resources: {reservations: {cpus: "0.01", memory: 32M}}}
    environment:
      API_TOKEN: \${API_TOKEN}
      DATABASE_URL: postgres://shop:\${DB_PASSWORD}@db/shop
      LOG_LEVEL: \${LOG_LEVEL:-debug}
      REGION: \${REGION:-eu}
      SMTP_HOST:
      LITERAL: plain
  worker:
    image: ${composeImage}
    command: [sleep, "900"]
    network_mode: none
    stop_grace_period: 1s
    deploy: {resources: {reservations: {cpus: "0.01", memory: 32M}}}
    env_file: worker.env
    volumes: [queue:/queue]
volumes: {queue: {}}
`;

export const shopEnvironment = {
  API_TOKEN: "token-2",
  DATABASE_URL: "postgres://shop:hunter2@db/shop",
  LOG_LEVEL: "warn",
  REGION: "eu",
  SMTP_HOST: "mail.example.com",
  LITERAL: "plain",
};

export const shopFiles = (release: number): Record<string, string> => ({
  "compose.yml": shop,
  ".env": `API_TOKEN=token-${release}\nDB_PASSWORD=hunter2\nLOG_LEVEL=warn\nSMTP_HOST=mail.example.com\nREPLICAS=1\n`,
  "worker.env": "QUEUE_KEY=queue-key\n",
});

/** A server with a host path. */
export const blogFiles = (hostPath: string, service: object = {}): Record<string, string> => ({
  "compose.yml": JSON.stringify({
    name: "blog",
    "x-provision": { preview: { domain: "preview.test" } },
    services: {
      web: {
        image: composeImage,
        command: ["httpd", "-f", "-p", "80"],
        stop_grace_period: "1s",
        ports: ["80"],
        volumes: hostPath === "" ? [] : [`${hostPath}:/posts`],
        ...service,
      },
    },
  }),
});

export function writeFiles(directory: string, files: Record<string, string>): string {
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  return directory;
}

/** Omits the fields that depend on the time or on the work directory. */
export async function composeProjectsOf({ marathon: { url } }: ClusterUrls) {
  const volatile = new Set(["usedBytes", "taskId", "hostPath", "expiresAt"]);
  const snapshot: Record<string, Record<string, { id: string }[]>> = {};
  for (const path of [
    "/v2/releases/shop",
    "/v2/releases/blog",
    "/v2/apps?embed=apps.hostPathAgents",
    "/v2/volumes",
  ]) {
    const text = JSON.stringify(await requestJson(`${url}${path}`));
    snapshot[path] = JSON.parse(text, (key, value) => (volatile.has(key) ? undefined : value));
  }
  return snapshot;
}
