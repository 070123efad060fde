// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose's syntax
/** A project's variables and origin, on real daemons and this machine's Docker. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { type RunningStandalone, runStandalone } from "../../../../src/cluster/standalone/standalone.ts";
import {
  importBusybox,
  removeImageAndContainers,
  whyNoBusyboxImage,
} from "../../../support/busybox-image.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { composeEnv, whyNoCompose } from "../../../support/compose.ts";
import { because } from "../../../support/skip-reasons.ts";

const image = `provision-test.invalid/env:${process.pid}`;
const service = {
  image,
  network_mode: "none",
  command: ["sh", "-c", '[ "$$KEY" != broken ] && exec sleep 600'],
  stop_grace_period: "1s",
  healthcheck: { test: '[ "$$KEY" != broken ]', interval: "1s" },
};
const labeled = (name: string) => ({ ...service, labels: { test: `${process.pid}-${name}` } });
let root: string;
let cluster: RunningStandalone;

async function provision(words: string, directory = ".", input = "") {
  const env = { HOME: root, PROVISION_MARATHON_URL: cluster.marathon.url, ...composeEnv };
  const io = capturedIo({ cwd: join(root, directory), env, readStdin: async () => Buffer.from(input) });
  const code = await runCommandLine(words.split(" "), io);
  return { code, output: io.output() + io.errors() };
}

async function succeeds(...args: Parameters<typeof provision>): Promise<string> {
  const { code, output } = await provision(...args);
  expect(code, output).toBe(0);
  return output;
}

async function refuses(...args: Parameters<typeof provision>): Promise<string> {
  const { code, output } = await provision(...args);
  expect(code, output).toBe(1);
  return output;
}

function write(file: string, content: object | string): void {
  mkdirSync(dirname(join(root, file)), { recursive: true });
  writeFileSync(join(root, file), typeof content === "string" ? content : JSON.stringify(content));
}

const tasksOf = async (id: string) =>
  (await (await fetch(`${cluster.marathon.url}/v2/apps${id}`)).json()).app.tasks.map((task) => task.id);
const inService = (name: string, script: string): string => {
  const filter = `label=test=${process.pid}-${name}`;
  const id = execFileSync("docker", ["ps", "--quiet", "--latest", "--filter", filter], { encoding: "utf8" });
  return execFileSync("docker", ["exec", id.trim(), "sh", "-c", script], { encoding: "utf8" }).trimEnd();
};
const git = (directory: string, ...args: string[]) =>
  execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@example.invalid", ...args], {
    cwd: join(root, directory),
    stdio: "ignore",
  });

describe.skipIf(because(whyNoCompose ?? whyNoBusyboxImage))("Compose projects", () => {
  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "provision-env-"));
    importBusybox(image);
    cluster = await runStandalone({
      workDir: join(root, "state"),
      ports: { master: 0, agent: 0, marathon: 0 },
      resources: "cpus:2;mem:1024;ports:[28670-28679]",
      drainMs: 0,
      log: () => undefined,
    });
    const environment = { KEY: "${SECRET_KEY:-dev}", URL: "pg://app:${PASSWORD}@db" };
    const project = {
      name: "shop",
      services: {
        web: { ...labeled("web"), environment, env_file: "web.env", secrets: ["token"] },
        other: { ...labeled("other"), hostname: "${HOST:-local}" },
      },
      secrets: { token: { environment: "TOKEN" } },
    };
    for (const place of ["laptop", "ci"]) write(`${place}/compose.yml`, project);
    write("laptop/.env", "SECRET_KEY=first-key\nPASSWORD=first-password\nHOST=live\n");
    write("rotated.env", "SECRET_KEY=rotated\n");
    write("laptop/web.env", "OWN=from-file\n");
  });
  afterAll(async () => {
    await cluster?.stop({ keepTasks: false });
    removeImageAndContainers(image, join(root, "state/agent"));
    rmSync(root, { recursive: true, force: true });
  });

  test("a deploy without .env keeps the values, including one that was set before the first deploy", async () => {
    expect(await succeeds("env set /shop TOKEN=first-token")).toContain("stored for the first deploy");
    await succeeds("app deploy compose.yml", "laptop");
    const before = await tasksOf("/shop/web");
    const output = await succeeds("app deploy compose.yml", "ci");
    expect(output).toContain("Using the cluster's value of HOST, OWN, PASSWORD, SECRET_KEY, TOKEN.");
    expect(await tasksOf("/shop/web")).toEqual(before);
    expect(inService("web", 'echo "$KEY|$URL|$OWN"')).toBe("first-key|pg://app:first-password@db|from-file");
  });

  test("another checkout's .env replaces a secret only after a question, and the first one's without", async () => {
    write("ci/.env", "SECRET_KEY=changeme\n");
    expect(await refuses("app deploy compose.yml", "ci")).toContain("replace the cluster's SECRET_KEY");
    rmSync(join(root, "ci/.env"));
    const output = await succeeds("app deploy compose.yml --dry-run --env-file ../rotated.env", "laptop");
    expect(output).toContain("This release changes the value of SECRET_KEY.");
    expect(output).not.toContain("a real run needs");
  });

  test("env set releases only the services that use the variables, and no later deploy undoes it", async () => {
    const other = await tasksOf("/shop/other");
    await succeeds(
      "env set /shop PASSWORD=second=password TOKEN=second-token OWN= SECRET_KEY",
      ".",
      "from $tdin\n",
    );
    expect(inService("web", 'echo "$KEY|$URL|$OWN"')).toBe("from $tdin|pg://app:second=password@db|");
    expect(inService("web", "cat /run/secrets/token")).toBe("second-token");
    const web = await tasksOf("/shop/web");
    const output = await succeeds("app deploy compose.yml", "laptop");
    expect(output).toContain("ignoring this machine's value of PASSWORD, OWN, SECRET_KEY");
    await succeeds("app deploy compose.yml", "ci");
    expect([await tasksOf("/shop/web"), await tasksOf("/shop/other")]).toEqual([web, other]);
    expect(await succeeds("app releases /shop")).toMatch(/^2 .* current +\$PASSWORD, .*web$/m);
  });

  test("env list and a dry run show no value", async () => {
    const list = await succeeds("env list /shop");
    expect(list).toMatch(/^HOST +\*+ +deploy +services\.other\.hostname\nOWN +\(empty\) +env set +web$/m);
    const all =
      list +
      (await succeeds("env list /shop --json")) +
      (await succeeds("env set /shop PASSWORD=third --dry-run"));
    expect(all).not.toMatch(/first-|second|third|tdin|live/);
  });

  test("a rollback restores the variables with the services", async () => {
    await succeeds("app rollback /shop");
    const web = await tasksOf("/shop/web");
    expect(inService("web", "echo $KEY")).toBe("first-key");
    await succeeds("app deploy compose.yml", "ci");
    expect(await tasksOf("/shop/web")).toEqual(web);
  });

  test("a release that fails leaves the variables as they were", async () => {
    const web = await tasksOf("/shop/web");
    expect((await provision("env set /shop SECRET_KEY=broken")).code).toBe(2);
    await expect.poll(async () => (await fetch(`${cluster.marathon.url}/v2/deployments`)).json()).toEqual([]);
    await succeeds("app deploy compose.yml", "ci");
    expect(await tasksOf("/shop/web")).toEqual(web);
  });

  test("a variable that shapes a service needs its files, and mistakes change nothing", async () => {
    expect(await refuses("env set /shop HOST=next")).toContain("app deploy compose.yml --set HOST=VALUE");
    expect(await refuses("env unset /shop TOKEN")).toContain("requires a value for /run/secrets/token");
    expect(await refuses("env unset /shop TOKN")).toContain("no such variable");
    expect(await refuses("env set /shop/web A=1")).toContain("name /shop");
    expect(await refuses("env set /shop SECRET_KEY")).toContain("the input is empty");
    expect(await refuses("env set KEY=typed-secret")).not.toContain("typed-secret");
    expect(await refuses("env set /shopp A=1")).toContain("did you mean /shop?");
    expect(await refuses("env list /shpo")).toContain("no project /shpo");
    expect(await succeeds("env set /shop SECRET_KY=1")).toContain("Did you mean SECRET_KEY?");
    await succeeds("app deploy compose.yml --set HOST=next --unset SECRET_KEY", "laptop");
    expect(inService("other", "hostname")).toBe("next");
    expect(inService("web", "echo $KEY")).toBe("dev");
  });

  test("the variables outlive the services, as the volumes do", async () => {
    await succeeds("app destroy /shop --group --yes");
    expect(await succeeds("env list /shop")).toContain("PASSWORD");
    expect(await succeeds("app deploy compose.yml --dry-run", "ci")).toContain(
      "value of HOST, OWN, PASSWORD, TOKEN",
    );
  });

  test("another repository's project of the same name is refused, and a clone is not", async () => {
    for (const site of ["books", "blog"]) {
      for (const place of ["deploy", "more/deploy"])
        write(`${site}/${place}/compose.yml`, { services: { [site]: { ...service, scale: 0 } } });
      git(site, "init");
      git(site, "add", ".");
      git(site, "commit", "-m", site);
    }
    git("books", "remote", "add", "origin", "git@git.example.invalid:team/books.git");
    git(".", "clone", "--depth=1", `file://${root}/books`, "clone");
    git("clone", "remote", "set-url", "origin", "https://token@git.example.invalid/Team/books");
    await succeeds("app deploy deploy/compose.yml", "books");
    await succeeds("app deploy deploy/compose.yml", "clone");
    expect(await refuses("app deploy deploy/compose.yml --yes", "blog")).toMatch(
      /another Git repository.*name: NAME/s,
    );
    expect(await refuses("app deploy more/deploy/compose.yml", "books")).toContain("another directory");
    await succeeds("app deploy more/deploy/compose.yml --project-name deploy", "books");
    await succeeds("app deploy more/deploy/compose.yml", "books");
  });
});
