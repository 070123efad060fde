/** examples/compose through daemon restarts and a drain, and beside a second copy of itself. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { containerName } from "../../src/cluster/rehearsal/hosts.ts";
import { whyNoCompose } from "../support/compose.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import {
  deploy,
  deployFirst,
  example,
  inProject,
  json,
  replacedBy,
  request,
  succeed,
  url,
  urlsIn,
  useExample,
} from "./compose/example.ts";

const restartOn = (host: string, ...units: string[]) =>
  runProgram("docker", ["exec", containerName(example.hosts.id, host), "systemctl", "restart", ...units]);

useExample();

describe.skipIf(because(whyNoCompose))("examples/compose", { concurrent: false }, () => {
  skipAfterFailure();
  beforeAll(async () => {
    await deployFirst();
    await request(`${url}/texts`, "one two three");
  });

  test("unqualified service names keep resolving while mesos-slave and haproxy-bridge restart on each agent", async () => {
    const restartAll = async () => {
      for (const host of ["agent1", "agent2"]) await restartOn(host, "mesos-slave", "haproxy-bridge");
    };
    expect(await replacedBy(restartAll)).toEqual([]);
  });

  test("the services return with their data after a Docker restart and a drain", async () => {
    const { host } = JSON.parse(await succeed("app", "show", "/wordcount/db", "--json")).tasks[0];
    const expectData = async () => {
      await expect.poll(() => json(`${url}/texts`), { timeout: 180_000 }).toEqual([{ id: 1, words: 3 }]);
      await expect.poll(() => json(`${url}/texts/1`)).toEqual({ text: "one two three" });
    };
    await restartOn(host, "docker");
    await expectData();
    await succeed("stop", "docker", "--limit", host, "--yes");
    await succeed("start", "docker", "--limit", host);
    await expectData();
  });

  test("a second deployment under another project name has its own database and HTTPS host name", async () => {
    writeFileSync(inProject("second.env"), "POSTGRES_PASSWORD=a-second-password\n");
    writeFileSync(inProject("second.yml"), "services: {nginx: {x-provision: {hosts: [words.test]}}}\n");
    const output = await deploy(
      inProject("second.yml"),
      "--project-name=second",
      "--env-file",
      inProject("second.env"),
    );
    expect(output).toContain("/wordcount/nginx uses port 8000");
    expect(urlsIn(output)).toEqual(["https://words.test"]);
    const tls = ["--cacert", join(example.directory, "site.pem")];
    const dns = ["--noproxy", "*", "--resolve", `words.test:443:${new URL(url).hostname}`];
    const texts = async (...options: string[]) =>
      JSON.parse(
        await runProgram("curl", ["--fail", ...tls, ...dns, ...options, "https://words.test/texts"]),
      );
    expect(await texts()).toEqual([]);
    await texts("--data", "two words");
    await expect.poll(() => texts()).toEqual([{ id: 1, words: 2 }]);
    expect(await json(`${url}/texts`)).toEqual([{ id: 1, words: 3 }]);
  });

  test("doctor finds no problem afterwards", async () => {
    await succeed("doctor", "-T", "60");
  });
});
