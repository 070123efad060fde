/** Runs the commands of examples/github/deploy.yml against the cluster, with only a URL and a token. */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { containerName } from "../../../src/cluster/rehearsal/hosts.ts";
import { workflowCommands } from "../../support/github-workflow.ts";
import { program } from "../../support/provision.ts";
import { example, inProject, json, replacedBy, succeed, url } from "./example.ts";

export const ciSettings = { marathon_public_api_host: "deploy.ci.test", registry_api_uploads: true };

const secrets = {
  "secrets.PROVISION_MARATHON_URL": "https://deploy.ci.test",
  "github.event.pull_request.number": "12",
};
const master = () => example.hosts.addresses.get("master1");
const certificate = () => join(example.directory, "site.pem");

/** Runs a job as a hosted runner would: without the inventory, and with every host name leading to the ingress. */
async function runJob(job: string): Promise<string> {
  const resolver = join(example.directory, "resolver.cjs");
  writeFileSync(
    resolver,
    `const dns = require("node:dns");
for (const api of [dns, dns.promises]) { const { lookup } = api; api.lookup = (_, ...rest) => lookup("${master()}", ...rest); }
require("node:module").syncBuiltinESMExports();`,
  );
  let output = "";
  for (const step of workflowCommands(job, secrets)) {
    const env = {
      ...example.env,
      ...step.env,
      PATH: `${dirname(program)}:${example.env.PATH}`,
      ANSIBLE_INVENTORY: undefined,
      NODE_OPTIONS: `--require ${resolver}`,
      NODE_EXTRA_CA_CERTS: certificate(),
    };
    output += await runProgram("bash", ["-ec", `exec 2>&1; ${step.run.replace("shop", "wordcount")}`], {
      cwd: example.project,
      env,
    }).catch((error) => {
      throw new Error(`${error.message}:\n${error.output}`);
    });
  }
  return output;
}

/** Returns the response's body and status. */
const curl = (address: string, ...options: string[]) =>
  runProgram("curl", [
    ...[
      "-sS",
      "--noproxy",
      "*",
      "--cacert",
      certificate(),
      "--connect-to",
      `::${master()}:`,
      "-w",
      " %{http_code}",
    ],
    ...options,
    address,
  ]);

async function storedTags(): Promise<string[]> {
  const host = containerName(example.hosts.id, "agent2");
  return JSON.parse(await runProgram("docker", ["exec", host, "provision-registry", "status"])).tags;
}

export function testGithubWorkflow(): void {
  test("the GitHub workflow builds and deploys the main branch through the ingress, and loses no request", async () => {
    const users = { PROVISION_TOKEN: "/wordcount", PROVISION_PREVIEW_TOKEN: "/previews/wordcount" };
    for (const [index, [name, group]] of Object.entries(users).entries()) {
      const output = await succeed("user", "add", `ci${index}`, "--rights", "deploy", "--group", group);
      [secrets[`secrets.${name}`]] = /\bci\d\.\S{16,}/.exec(output);
    }
    example.edit("app/web.py", /^TITLE = .*/m, 'TITLE = "From CI"');
    expect(await replacedBy(() => runJob("deploy"))).toEqual(expect.arrayContaining(["web", "worker"]));
    expect(await json(url)).toMatchObject({ title: "From CI" });
    expect(await curl("https://deploy.ci.test/ping")).toMatch(/ 401$/);
  });

  test("it previews a pull request behind a password, and removes the preview with its image", async () => {
    const [file, before] = [inProject("compose.yml"), await storedTags()];
    const whole = readFileSync(file);
    appendFileSync(file, "\nx-provision:\n  preview: {domain: ci.test}\n");
    example.edit("app/web.py", "From CI", "Pull request");
    const output = await runJob("preview");
    const [address] = /https:\/\/\S+\.ci\.test/.exec(output);
    const password = (await succeed("app", "preview", "password", "wordcount/pr-12")).trim();
    expect(output).not.toContain(password);
    expect(await curl(address)).toMatch(/ 401$/);
    expect(await curl(address, "-u", `preview:${password}`)).toMatch(/Pull request.* 200$/s);
    expect(await curl(`${address}/texts`, "-u", `preview:${password}`)).toMatch(/^\[\]\s+200$/);
    const [tag] = (await storedTags()).filter((one) => !before.includes(one));
    expect(tag).toBeDefined();

    await runJob("remove-preview");
    await expect.poll(storedTags, { timeout: 30_000, interval: 1_000 }).not.toContain(tag);
    expect(await succeed("volume", "list", "--json")).not.toContain("previews");
    expect([await json(url), await json(`${url}/texts`)]).toMatchObject([
      { title: "From CI" },
      [{ words: 3 }],
    ]);
    writeFileSync(file, whole);
  });
}
