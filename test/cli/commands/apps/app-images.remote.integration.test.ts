/** `app deploy` with a Docker that cannot push, with `--builder`, and through Marathon's API. */
import { execFileSync, spawnSync } from "node:child_process";
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { HostTls } from "../../../../src/scheduler/host-tls.ts";
import { formatUsers, hashPassword } from "../../../../src/scheduler/http/access/users.ts";
import { ownerMark, referenceOf } from "../../../../src/scheduler/image-store.ts";
import type { RunningMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { importBusybox } from "../../../support/busybox-image.ts";
import { marathonWithoutMesos } from "../../../support/marathon-without-mesos.ts";
import { startOtherDockerd } from "../../../support/other-dockerd.ts";
import { packageRoot } from "../../../support/provision.ts";
import { RegistryCluster, whyNoRegistryCluster } from "../../../support/registry-cluster.ts";
import { because } from "../../../support/skip-reasons.ts";

const buildx = join(
  process.env.PROVISION_TEST_BUILDX ?? join(packageRoot, ".cache/docker-buildx/bin"),
  "docker-buildx",
);
const whyNot =
  whyNoRegistryCluster ?? (existsSync(buildx) ? undefined : "test/run has not installed docker-buildx");

/** Returns the lowest memory limit of a process's cgroups, with version 1 or 2. */
function memoryLimitOf(pid: string): number {
  const groups = readFileSync(`/proc/${pid}/cgroup`, "utf8");
  const v1 = /^\d+:memory:(.*)/m.exec(groups)?.[1];
  const limits = [];
  for (let path = v1 ?? /^0::(.*)/m.exec(groups)[1]; path !== "/"; path = dirname(path)) {
    const file = v1
      ? `/sys/fs/cgroup/memory${path}/memory.limit_in_bytes`
      : `/sys/fs/cgroup${path}/memory.max`;
    limits.push(Number(readFileSync(file, "utf8")) || Number.POSITIVE_INFINITY);
  }
  return Math.min(...limits);
}

describe.skipIf(because(whyNot))("deploying a build from anywhere", { timeout: 300_000 }, () => {
  const cluster = new RegistryCluster(["a1", "a2"]);
  const { folder, source, host, provision, succeed, edit, tagsOn, deployedTag, pull } = cluster;
  const deploy = ["app", "deploy", "web.yml"];
  const scratch = join(folder, "scratch");
  let other: Awaited<ReturnType<typeof startOtherDockerd>>;

  beforeAll(async () => {
    other = await startOtherDockerd();
    await cluster.start();
    for (const directory of [join(folder, "cli-plugins"), scratch]) mkdirSync(directory);
    symlinkSync(buildx, join(folder, "cli-plugins/docker-buildx"));
    cluster.env = { DOCKER_HOST: `unix://${other.socket}`, DOCKER_CONFIG: folder, TMPDIR: scratch };
  }, 120_000);

  afterAll(async () => {
    await cluster.remove();
    await other?.stop();
  });

  test("a daemon that cannot reach this machine deploys, and only new layers are sent", async () => {
    expect(await succeed(...deploy)).toMatch(/^Pushed \S+ to a1 \(3.0 MB\)$/m);
    edit("2");
    expect(await succeed(...deploy)).toMatch(/^Pushed \S+ to a1 \(\d kB\)$/m);
    const tag = await deployedTag();
    expect(tagsOn("a2")).toContain(tag);
    expect(await pull("a2", tag)).toEqual(expect.arrayContaining(["library", "code"]));
    expect(readdirSync(scratch)).toEqual([]);
  });

  test("a daemon that does not respond is reported before the build, with the way around it", async () => {
    const { env } = cluster;
    cluster.env = { ...env, DOCKER_HOST: `unix://${folder}/none.sock` };
    const { code, text } = await provision(deploy).finally(() => Object.assign(cluster, { env }));
    expect([code === 0, text.includes("Building")]).toEqual([false, false]);
    expect(text).toContain("--builder a1");
  });

  describe("--builder", () => {
    const base = `provision-test/builder-base:${process.pid}`;
    const marker = `3.${process.pid}`;
    let env: Record<string, string>;

    beforeAll(() => {
      importBusybox(base);
      execFileSync("sh", [
        "-c",
        `docker save ${base} | docker -H unix://${other.socket} load; docker rmi ${base}`,
      ]);
      host("a2").sh(`ln -s ${other.socket} /run/docker.sock`);
      env = cluster.env;
      cluster.env = { ...env, DOCKER_HOST: `unix://${folder}/none.sock`, KEY: "hunter2" };
      const context = join(folder, "shop");
      mkdirSync(context);
      const step = `RUN --mount=type=secret,id=key grep -q hunter2 /run/secrets/key && sleep ${marker}`;
      const service = {
        image: "nginx:1",
        deploy: { replicas: 0 },
        build: { context: ".", secrets: ["key"] },
      };
      const project = { services: { web: service }, secrets: { key: { environment: "KEY" } } };
      const files = {
        Dockerfile: `FROM ${base}\nCOPY . /app/\n${step}\n`,
        ".dockerignore": "private",
        private: "",
        public: "",
      };
      for (const [name, text] of Object.entries({ ...files, "compose.yml": JSON.stringify(project) }))
        writeFileSync(join(context, name), text);
      symlinkSync(
        join(
          process.env.PROVISION_TEST_COMPOSE ?? join(packageRoot, ".cache/docker-compose/bin"),
          "docker-compose",
        ),
        join(folder, "cli-plugins/docker-compose"),
      );
    });

    afterAll(() => void Object.assign(cluster, { env }));

    test("builds without a local daemon, within limits, with secrets and .dockerignore, and leaves no image", async () => {
      const names = () => other.docker("images", "--format={{.Repository}}:{{.Tag}}").split("\n").sort();
      const before = names();
      const deployed = succeed("app", "deploy", "shop/compose.yml", "--builder", "a2");
      const limit = () => {
        const pid = spawnSync("pgrep", ["-fx", `sleep ${marker}`], { encoding: "utf8" }).stdout.trim();
        return pid === "" ? Number.POSITIVE_INFINITY : memoryLimitOf(pid);
      };
      await Promise.all([
        deployed,
        expect.poll(limit, { timeout: 120_000, interval: 200 }).toBeLessThan(totalmem() * 0.9),
      ]);
      expect(await deployed).toContain("Building /shop/web on a2");
      const { app } = await (await fetch(`${cluster.marathon.url}/v2/apps/shop/web`)).json();
      const files = await pull("a1", app.container.docker.image.split(":").at(-1));
      expect(["app/public", "app/private"].map((name) => files.includes(name))).toEqual([true, false]);
      expect(names()).toEqual(before);
    });

    test.each([
      [["--builder", "m1"], "not an agent"],
      [["--builder", "a1"], "Cannot build on a1"],
    ])("%j is an error", async (options, message) => {
      expect(await provision([...deploy, ...options])).toMatchObject({
        code: 1,
        text: expect.stringContaining(message),
      });
    });
  });

  describe("through the API", () => {
    const users = { ann: ["deploy", "/a"], bob: ["deploy", "/b"], eve: ["read", "/"] };
    const settingsFile = join(folder, "marathon.json");
    const trusted = getCACertificates("default");
    let marathon: RunningMarathon;
    let annsTag = "";

    const argvOf = (user: string, appId: string) => {
      writeFileSync(
        join(folder, "api.yml"),
        `{id: ${appId}, instances: 0, container: {docker: {build: web}}}`,
      );
      return ["app", "deploy", "api.yml", "--url", marathon.url.replace("//", `//${user}:secret@`)];
    };
    async function call(user: string, method: string, path: string, body?: unknown) {
      const headers = { Authorization: `Bearer ${user}.secret`, "Content-Type": "application/json" };
      const response = await fetch(`${marathon.url}${path}`, {
        method,
        headers,
        body: body && JSON.stringify(body),
      });
      return { status: response.status, json: await response.json() };
    }
    const command = (user: string, name: string, query: string) =>
      call(user, "POST", `/v2/images/registry/stores/a1/${name}?${query}`);
    const tagOf = async (appId: string) =>
      (await call("eve", "GET", `/v2/apps${appId}`)).json.app.container.docker.image.split(":").at(-1);
    const copySettings = () =>
      writeFileSync(settingsFile, host("m1").sh("cat /etc/provision/registry/marathon.json"));

    beforeAll(async () => {
      const directory = cluster.ca.certify({ role: "master" });
      const password = await hashPassword("secret");
      const entries = Object.entries(users).map(([name, [rights, group]]) => [
        name,
        { rights, groups: [group], password },
      ]);
      writeFileSync(join(directory, "users"), formatUsers(Object.fromEntries(entries)));
      setDefaultCACertificates([cluster.ca.certificates.all]);
      marathon = await marathonWithoutMesos({
        secretsKeyFile: cluster.secretsKeyFile,
        tls: HostTls.in(directory),
        registrySettingsFile: settingsFile,
      });
    });

    afterAll(async () => {
      setDefaultCACertificates(trusted);
      await marathon?.stop();
    });

    test("a cluster that has not opted in says so before the build", async () => {
      copySettings();
      const { code, text } = await provision(argvOf("ann", "/a/web"));
      expect([code, text.includes("Building")]).toEqual([1, false]);
      expect(text).toContain("registry_api_uploads: true");
    });

    test("a deploy user uploads a layer in several chunks, both hosts get it, and a change sends only its layer", async () => {
      cluster.writeInventory(undefined, "registry_api_uploads=true");
      await cluster.runRole();
      copySettings();
      writeFileSync(join(source, "library"), randomBytes(9e6));
      expect(await succeed(...argvOf("ann", "/a/web"))).toMatch(/^Pushed \/a\/web to a1 \(9.0 MB\)$/m);
      edit("3");
      const text = await succeed(...argvOf("ann", "/a/web"));
      expect(text).toMatch(/^Pushed \S+ to a1 \(\d kB\)$/m);
      expect(text).not.toMatch(/warning: (the new|old) images/);
      annsTag = await tagOf("/a/web");
      expect([tagsOn("a1"), tagsOn("a2")].map((tags) => tags.includes(annsTag))).toEqual([true, true]);
      expect(await pull("a2", annsTag)).toContain("library");
      expect(await succeed(...argvOf("ann", "/a/web"))).not.toContain("Pushed");
    });

    test("another group cannot run, inspect, replace or reuse the image, and a reader cannot upload", async () => {
      const image = referenceOf(annsTag);
      const [mark, lease] = [ownerMark("/b"), `lease=${randomUUID()}`];
      const app = (name: string) => ({ instances: 0, container: { docker: { image: name } } });
      const denied = [
        await call("bob", "PUT", "/v2/apps/b/web", app(image)),
        await call("bob", "PUT", "/v2/apps/b/web", app(image.replace("127.0.0.1", "localhost"))),
        await call(
          "bob",
          "PUT",
          "/v2/apps/b/web",
          app(`${referenceOf(`${"0".repeat(20)}${mark}`)}@sha256:${"0".repeat(64)}`),
        ),
        await call("bob", "PUT", "/v2/groups/b", { apps: [{ id: "web", ...app(image) }] }),
        await call("bob", "POST", "/v1/jobs", {
          id: "b.job",
          run: { cmd: "true", docker: { image } },
        }),
        await call("bob", "POST", "/v2/images/inspect", { appId: "/b/web", image }),
        await command("bob", "lease", `owner=/a/web&tag=${annsTag}&${lease}`),
        await command("eve", "lease", `owner=/a/web&tag=${annsTag}&${lease}`),
      ];
      expect(denied.filter(({ status }) => status !== 403)).toEqual([]);
      expect((await call("ann", "PUT", "/v2/apps/a/copy", app(image))).status).toBe(201);

      const url = `http://127.0.0.1:${host("a1").pullPort}/v2/provision/build/manifests/${annsTag}`;
      const manifest = async () =>
        await (
          await fetch(url, { headers: { Accept: "application/vnd.docker.distribution.manifest.v2+json" } })
        ).json();
      const before = await manifest();
      const blobs = [before.config, ...before.layers].map(({ digest, size }) => `blob=${digest}:${size}`);
      expect((await command("bob", "publish", `owner=/b&tag=${annsTag}&${blobs[0]}`)).status).toBe(400);
      const own = `${createHash("sha1").digest("hex").slice(0, 20)}${mark}`;
      const { json } = await command("bob", "publish", `owner=/b&tag=${own}&${blobs.join("&")}`);
      expect(json.error).toContain("was not uploaded");
      const { digest } = before.layers[0];
      expect((await command("bob", "missing", `owner=/b&digest=${digest}`)).json).toEqual({
        missing: [digest],
      });
      await command("ann", "publish", `owner=/a/web&tag=${annsTag}&${blobs[0]}`);
      expect(await manifest()).toEqual(before);
    });

    test("a prune keeps the images of groups that the caller cannot see, and removes those of destroyed apps", async () => {
      edit("bob");
      expect(await succeed(...argvOf("bob", "/b/web"))).toMatch(/^Pushed \S+ to a1 \(9.0 MB\)$/m);
      const bobsTag = await tagOf("/b/web");
      await call("bob", "DELETE", "/v2/apps/b/web");
      await expect.poll(async () => (await call("bob", "GET", "/v2/deployments")).json).toEqual([]);
      await call("bob", "POST", "/v2/images/registry/prune?full=true");
      for (const name of ["a1", "a2"])
        expect([annsTag, bobsTag].map((tag) => tagsOn(name).includes(tag))).toEqual([true, false]);
      expect(await pull("a1", annsTag)).toContain("library");
    });

    test("with one registry host down, the other takes the image, and a full one gives its reason", async () => {
      host("a1").sh("systemctl stop provision-registry-proxy");
      edit("4");
      expect(await succeed(...argvOf("ann", "/a/web"))).toMatch(/Pushed \S+ to a2.*only one copy/s);
      host("a2").sh(`sed -i 's/"maxSizeGb":.*/"maxSizeGb": 0.012,/' /etc/provision/registry/store.json`);
      edit(randomBytes(9e6));
      expect((await provision(argvOf("ann", "/a/web"))).text).toContain("would exceed registry_max_size_gb");
    });
  });
});
