/** Deploys examples/compose to a cluster, and observes it there. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { whyNoCompose } from "../../support/compose.ts";
import { ComposeExample } from "../../support/compose-example.ts";
import { watchApp } from "../../support/watch-app.ts";

export const services = ["db", "migrate", "nginx", "redis", "web", "worker"];
const secrets = ["change-me-first", "I will count its words", "a-second-password", "A new greeting"];
export let example: ComposeExample;
/** The URL that the first deployment printed. */
export let url: string;

/** Runs a command, which must succeed and print no secret. */
export const succeed = (...args: string[]): Promise<string> => example.succeed(...args);

export const inProject = (file: string) => join(example.project, file);
export const deploy = (...more: string[]) => succeed("app", "deploy", inProject("compose.yml"), ...more);
export const urlsIn = (output: string) =>
  [...output.matchAll(/^nginx:80 +(\S+)/gm)].map(([, found]) => found);

export async function deployFirst(): Promise<string> {
  const output = await deploy();
  [url] = urlsIn(output);
  return output;
}

export async function request(address: string, body?: string) {
  const response = await fetch(address, {
    method: body ? "POST" : "GET",
    body,
    headers: { Connection: "close" },
  });
  return { status: response.status, type: response.headers.get("content-type"), body: await response.text() };
}

export const json = async (address: string) => JSON.parse((await request(address)).body);

const listInstances = () =>
  Promise.all(
    services.map(async (name) => {
      const { tasks } = JSON.parse(await succeed("app", "show", `/wordcount/${name}`, "--json"));
      return tasks.map(({ id }) => id).join();
    }),
  );

/** The result of the last `listInstances`. */
let instances: string[] | undefined;

/** Runs `change` under traffic, and returns the services whose running instances were replaced since the last call. */
export async function replacedBy(change: () => Promise<unknown>): Promise<string[]> {
  const before = instances ?? (await listInstances());
  const watch = watchApp(`${url}/texts`);
  await change().finally(() => watch.stop());
  expect(watch.failures).toEqual([]);
  instances = await listInstances();
  return services.filter((_, index) => before[index] !== instances[index]);
}

/** Builds the cluster before the file's tests, and removes it afterwards. */
export function useExample(variables: object = {}): void {
  beforeAll(async () => {
    if (whyNoCompose !== undefined) return;
    example = new ComposeExample("compose");
    example.secrets = secrets;
    const [certificates, pem] = ["certificates", "site.pem"].map((name) => join(example.directory, name));
    mkdirSync(certificates);
    const subject = "-subj /CN=words.test -addext subjectAltName=DNS:words.test,DNS:*.ci.test";
    const create = `openssl req -x509 -newkey rsa:2048 -nodes -days 90 ${subject} -keyout "$1" -out "$0" && cat "$0" >>"$1"`;
    await runProgram("sh", ["-c", create, pem, join(certificates, "site.pem")]);
    await example.startCluster({ haproxy_certificate_files: certificates, ...variables });
  });
  afterAll(() => example?.remove());
}
