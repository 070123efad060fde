// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose's syntax
/** A project's variables and origin, on real daemons and this machine's Docker. */
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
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
const logs: string[] = [];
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
      log: (line) => logs.push(line),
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

  test("a secret in a command reaches only the container, also after env set and a rollback", async () => {
    const [first, second] = ["first $(id) $& 91fe04ab", "second-77c3d25e"];
    const queue = {
      ...labeled("queue"),
      environment: { LEVEL: "${LEVEL}" },
      command: [
        "sh",
        "-c",
        'echo "$$0|$$1" >/tmp/args; exec sleep 600',
        "${QUEUE_PASSWORD}",
        "{{secret:LEVEL}}",
      ],
      healthcheck: { test: ["CMD", "grep", "-qF", "${QUEUE_PASSWORD}", "/tmp/args"], interval: "1s" },
    };
    write("queue/compose.yml", { name: "queue", services: { queue } });
    write("queue/.env", `QUEUE_PASSWORD='${first}'\nLEVEL=info\n`);
    let events = "";
    const stream = get(
      `${cluster.marathon.url}/v2/events`,
      { headers: { Accept: "text/event-stream" } },
      (response) =>
        response
          .on("error", () => undefined)
          .on("data", (chunk) => {
            events += chunk;
          }),
    );
    onTestFinished(() => void stream.destroy());
    const shown = [await succeeds("app deploy compose.yml --dry-run", "queue")];
    for (const [words, password] of [
      ["app deploy compose.yml", first],
      ["env set /queue LEVEL=debug", first],
      [`app deploy compose.yml --set QUEUE_PASSWORD=${second}`, second],
      ["app rollback /queue", first],
    ] as const) {
      shown.push(await succeeds(words, "queue"));
      expect(inService("queue", "cat /tmp/args; env | grep secret: || :")).toBe(
        `${password}|{{secret:LEVEL}}`,
      );
    }
    // Docker quotes the value when it cannot create the container, or cannot start it.
    const logging = { driver: "json-file", options: { mode: "${QUEUE_PASSWORD}" } };
    const command = ["${QUEUE_PASSWORD}"];
    const broken = { a: { logging }, b: { command }, c: { command, tty: true } };
    const services = Object.entries(broken).map(([name, keys]) => [name, { ...service, ...keys }]);
    write("broken/compose.yml", { name: "broken", services: Object.fromEntries(services) });
    shown.push((await provision(`app deploy compose.yml --set QUEUE_PASSWORD=${second}`, "broken")).output);
    for (const name of Object.keys(broken))
      expect(
        events
          .split("\n")
          .filter((line) => line.includes(`broken_${name}.`))
          .join(),
      ).toMatch(/docker (?:run|create) failed[^}]*\*{8}/);
    const { marathon, master, agent } = cluster;
    const app = `${marathon.url}/v2/apps/queue/queue`;
    const { versions } = await (await fetch(`${app}/versions`)).json();
    const urls = [
      app,
      ...versions.map((one) => `${app}/versions/${one}`),
      `${master.url}/state`,
      `${agent.url}/state`,
    ];
    for (const url of urls) shown.push(await (await fetch(url)).text());
    expect([...shown, ...logs, events].join("\n")).not.toMatch(/91fe04ab|77c3d25e/);
    const search = spawnSync("grep", ["-rlE", "91fe04ab|77c3d25e", join(root, "state")], {
      encoding: "utf8",
    });
    expect([search.stdout, search.status]).toEqual(["", 1]);
  });

  test("a task that runs as another user may call the cluster, and another container of that user may not", async ({
    skip,
  }) => {
    const call = ["wget", "-qO-", `${cluster.marathon.url}/ping`];
    const run = (...argv: string[]) =>
      spawnSync(
        "docker",
        ["run", "--rm", "--network=host", "--cgroupns=host", "--user=65534", image, ...argv],
        { encoding: "utf8" },
      );
    skip(!/^0::\/./m.test(run("cat", "/proc/self/cgroup").stdout), "Docker does not use cgroup v2");
    const caller = {
      ...service,
      network_mode: "host",
      user: "65534",
      healthcheck: { test: ["CMD", ...call], interval: "1s" },
    };
    write("caller/compose.yml", { name: "caller", services: { caller } });
    await succeeds("app deploy compose.yml", "caller");
    const stranger = promisify(execFile)("docker", [
      "run",
      "--rm",
      "--network=host",
      "--user=65534",
      image,
      ...call,
    ]);
    await expect(stranger).rejects.toThrow("403");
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
