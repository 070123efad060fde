/**
 * Runs examples/compose unchanged under `docker compose up` and on a cluster, and releases changes to it. Then compares
 * small projects on both.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { whyNoCompose } from "../support/compose.ts";
import { whyNoRegistry } from "../support/loopback-registry.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { testDifferences } from "./compose/differences.ts";
import {
  deploy,
  deployFirst,
  example,
  inProject,
  json,
  replacedBy,
  request,
  services,
  succeed,
  url,
  urlsIn,
  useExample,
} from "./compose/example.ts";
import { ciSettings, testGithubWorkflow } from "./compose/github-workflow.ts";

/** Exercises every service: nginx's file, the .env, the migrated table, the queue and the shared volume. */
async function behaviorAt(base: string) {
  const upload = await request(`${base}/texts`, "one two three");
  await expect.poll(() => json(`${base}/texts`)).toEqual([{ id: 1, words: 3 }]);
  const paths = ["/", "/robots.txt", "/texts", "/texts/1", "/texts/2"];
  return [upload, ...(await Promise.all(paths.map((path) => request(base + path))))];
}

// The release job of the same name uses the proxied network.
useExample(ciSettings);

describe.skipIf(because(whyNoCompose))("examples/compose", { concurrent: false }, () => {
  skipAfterFailure();

  test("a dry run stores nothing", async () => {
    const plan = await deploy("--dry-run");
    for (const name of services) expect(plan).toContain(`/wordcount/${name}: new`);
    for (const kind of ["app", "secret", "volume"])
      expect(await succeed(kind, "list", "--json")).not.toContain("wordcount");
  });

  test("the project responds the same on the cluster, at the URL that deploy prints, as under Docker Compose", async () => {
    const [output] = await Promise.all([
      deployFirst(),
      example.compose("up", "--build", "--wait", "--pull", "never"),
    ]);
    expect(output.match(/^warning.*/gm)).toEqual([
      expect.stringMatching(/^warning: 3 volumes of \/\S+ have no backup/),
    ]);
    expect(urlsIn(output)).toEqual([`http://${example.hosts.addresses.get("master1")}:8000`]);
    const onCluster = await behaviorAt(url);
    expect(onCluster.map(({ status }) => status)).toEqual([201, 200, 200, 200, 200, 404]);
    expect(onCluster).toEqual(
      await behaviorAt(`http://${(await example.compose("port", "nginx", "80")).trim()}`),
    );
    await example.compose("stop");
    expect(await succeed("app", "logs", "/wordcount/migrate")).toContain("The schema is up to date.");
  });

  test("deploying the unchanged project again replaces no instance", async () => {
    expect(await replacedBy(deploy)).toEqual([]);
  });

  test("a source code change replaces only the services built from that source, and loses no request", async () => {
    example.edit("app/web.py", "Word count", "Word counter");
    expect(await replacedBy(deploy)).toEqual(["web", "worker"]);
    expect(await json(url)).toMatchObject({ title: "Word counter" });
  });

  test("changes to nginx.conf and .env are deployed, and can be rolled back", async () => {
    const observe = async () => [(await request(`${url}/robots.txt`)).body, (await json(url)).greeting];
    const before = await observe();
    example.edit("nginx.conf", "Disallow: /texts/", "Disallow: /all/");
    example.edit(".env", /GREETING=.*/, "GREETING=A new greeting");
    expect(await replacedBy(deploy)).toEqual(["nginx", "web"]);
    expect(await observe()).toEqual([expect.stringContaining("/all/"), "A new greeting"]);
    const rollBack = () => succeed("app", "rollback", "/wordcount");
    expect(await replacedBy(rollBack)).toEqual(["nginx", "web"]);
    expect(await observe()).toEqual(before);
  });

  test("volume data survives removing the services that mount it and deploying them again", async () => {
    const whole = readFileSync(inProject("compose.yml"));
    example.edit("compose.yml", /^services:.*?(?=^ {2}redis:)/ms, "services:\n");
    expect(await deploy("--yes")).toMatch(/warning: this deployment destroys .*\/wordcount\/db/);
    expect(await succeed("volume", "list")).toMatch(/db-data.*orphaned/);
    writeFileSync(inProject("compose.yml"), whole);
    expect(urlsIn(await deploy())).toEqual([url]);
    expect(await json(`${url}/texts`)).toEqual([{ id: 1, words: 3 }]);
    expect(await json(`${url}/texts/1`)).toEqual({ text: "one two three" });
  });

  testGithubWorkflow();

  test("doctor finds no problem, and no listing shows a secret", async () => {
    // The default time limit is for hosts that do not share their CPUs with each other and with the controller.
    await succeed("doctor", "-T", "60");
    for (const kind of ["app", "secret"]) await succeed(kind, "list", "--json");
  });
});

const whyNotRoot = process.getuid?.() === 0 ? undefined : "serving images inside the agents needs root";

describe.skipIf(because(whyNoCompose ?? whyNoRegistry ?? whyNotRoot))("differences from Docker Compose", () =>
  testDifferences(() => example),
);
