/** `app deploy` with a build: real Docker, sshd, docker-registry, HAProxy and Marathon, and the real registry role. */
import { randomBytes } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { packageRoot } from "../../../support/provision.ts";
import { RegistryCluster, whyNoRegistryCluster } from "../../../support/registry-cluster.ts";
import { because } from "../../../support/skip-reasons.ts";

describe.skipIf(because(whyNoRegistryCluster))("deploying an app with a build", { timeout: 300_000 }, () => {
  const cluster = new RegistryCluster(["a1", "a2", "a3"]);
  const { folder, source, id, hosts, host, provision, succeed, writeInventory } = cluster;
  const { runRole, edit, tagsOn, deployedTag, pull } = cluster;
  let first = "";

  const deployArgv = ["app", "deploy", "web.yml"];
  const storesOn = (name: string): string[] =>
    JSON.parse(host(name).sh("cat /etc/provision/registry/registry.json")).stores;
  const manifestUrl = (name: string, tag: string) =>
    `http://127.0.0.1:${host(name).pullPort}/v2/provision/build/manifests/${tag}`;

  beforeAll(() => cluster.start(), 120_000);
  afterAll(() => cluster.remove());

  test("neither the role nor a dry run installs anything before the first push", async () => {
    await runRole();
    expect(await succeed(...deployArgv, "--dry-run")).toContain(`Building ${id}`);
    for (const { sh } of hosts.values()) expect(sh("ls /etc/provision")).toBe("tls");
  });

  test("the first deploy installs the registry on two agents, uploads once, and lets every agent pull", async () => {
    const text = await succeed(...deployArgv);
    expect(text.match(/^Pushed.*/gm)).toEqual([`Pushed ${id} to a1 (3.0 MB)`]);
    expect(text).not.toContain("warning: the");
    first = await deployedTag();
    expect([storesOn("m1"), tagsOn("a1"), tagsOn("a2")]).toEqual([["a1", "a2"], [first], [first]]);
    await pull("a3", first);
    expect(await runRole()).not.toMatch(/[1-9]\d* changed|changed=[1-9]/);
  });

  test("agents cannot write or list images, and a client without a certificate cannot read them", async () => {
    for (const method of ["PUT", "DELETE"])
      expect((await fetch(manifestUrl("a3", first), { method })).status).toBe(403);
    expect((await fetch(new URL("../tags/list", manifestUrl("a3", first)))).status).toBe(403);
    const curl = (options: string) =>
      host("a3").sh(
        `curl -sk --noproxy '*' -o /dev/null -w '%{http_code}' ${options} https://${host("a1").address}:${cluster.registryPort}/v2/provision/build/tags/list || :`,
      );
    const certificate = "--cert /etc/provision/tls/host.pem";
    expect(["", certificate, `${certificate} -X POST`].map(curl)).toEqual(["000", "200", "403"]);
    expect(curl(`${certificate} --data '["status"]' --request-target /command`)).toBe("403");
  });

  test("an unchanged source sends nothing, and a changed file sends only its layer", async () => {
    expect(await succeed(...deployArgv)).not.toContain("Pushed");
    expect(await deployedTag()).toBe(first);
    edit("2");
    expect(await succeed(...deployArgv)).toMatch(/^Pushed \S+ to a1 \(\d\d? kB\)$/m);
    expect(await deployedTag()).not.toBe(first);
  });

  test("with a registry host down, deploys and pulls work, and the host catches up", async () => {
    host("a1").ssh.cut();
    host("a1").sh("systemctl stop provision-registry provision-registry-proxy");
    edit("3");
    expect(await succeed(...deployArgv)).toMatch(
      /Pushed \S+ to a2.*warning: the new images have only one copy/s,
    );
    const tag = await deployedTag();
    for (const each of [first, tag]) await pull("a3", each);
    host("a1").ssh.mend();
    host("a1").sh("systemctl start provision-registry provision-registry-proxy");
    for (const _ of [1, 2, 3]) expect((await fetch(manifestUrl("a1", tag))).status).toBe(200);
    expect(JSON.parse(host("a1").sh("provision-registry sync"))).toEqual({ copied: [tag] });
  });

  test("pruning keeps recent images and those that a concurrent deploy needs, and rollback to a pruned image is rejected", async () => {
    const before = tagsOn("a1");
    host("a1").sh(
      `provision-registry accept other-deploy ${first} </dev/null; rm /var/lib/provision-registry/last-prune`,
    );
    expect(await succeed(...deployArgv)).toContain("Removed 1 old image from");
    const recent = before.filter((tag) => tag !== first);
    expect([tagsOn("a1"), tagsOn("a2")]).toEqual([before, recent]);
    // The other deploy ends after this prune has asked Marathon.
    const { now } = JSON.parse(host("a1").sh("provision-registry status"));
    const prune = (since: string) =>
      JSON.parse(host("a1").sh(`provision-registry prune ${since} ${recent.join(" ")}`)).removed;
    host("a1").sh("provision-registry status other-deploy");
    expect(prune(now)).toEqual([]);
    expect(prune("$(date +%s%3N)")).toEqual([first]);
    for (const tag of recent) await pull("a3", tag);
    const { versions } = await (await fetch(`${cluster.marathon.url}/v2/apps${id}/versions`)).json();
    expect((await provision(["app", "rollback", id, versions.at(-1)])).text).toContain(
      "no longer has the image",
    );
    await succeed("app", "rollback", id, versions[1], "--dry-run");
  });

  test("a failed build, an interrupted push and a full registry leave the app unchanged", async () => {
    const [tag, tags] = [await deployedTag(), tagsOn("a1")];
    rmSync(join(source, "code"));
    expect(await provision(deployArgv)).toMatchObject({
      code: expect.toSatisfy((code) => code !== 0),
      text: expect.stringContaining("docker build failed"),
    });

    edit(randomBytes(40e6));
    const interrupt = new AbortController();
    const interrupted = provision(deployArgv, interrupt.signal);
    const uploads = () => host("a1").sh("find /var/lib/provision-registry -path '*/_uploads/*' -name data");
    await expect.poll(uploads, { timeout: 120_000, interval: 20 }).not.toBe("");
    interrupt.abort();
    expect((await interrupted).code).not.toBe(0);

    edit(randomBytes(10e6));
    for (const name of ["a1", "a2"])
      host(name).sh(`sed -i 's/"maxSizeGb":.*/"maxSizeGb": 0.008,/' /etc/provision/registry/store.json`);
    expect((await provision(deployArgv)).text).toContain("would exceed registry_max_size_gb");
    expect(Number.parseInt(host("a2").sh("du -sb /var/lib/provision-registry"), 10)).toBeLessThan(4e6);
    expect([await deployedTag(), tagsOn("a2")]).toEqual([tag, tags]);
  });

  test("a host that leaves the inventory is replaced by one that copies the images", async () => {
    const tags = tagsOn("a2");
    host("a1").sh("systemctl stop provision-registry provision-registry-proxy");
    writeInventory(["a2", "a3"]);
    await runRole("--check");
    expect(storesOn("m1")).toEqual(["a1", "a2"]);
    await runRole();
    expect([storesOn("m1"), tagsOn("a3")]).toEqual([["a2", "a3"], tags]);
  });

  test("a new agent can pull before it joins, also without TLS", async () => {
    for (const { sh } of hosts.values()) sh("rm /etc/provision/tls/host.pem");
    await runRole();
    host("a1").sh("cd /etc; rm -r provision/registry systemd/system/provision-* systemd/system/*/mesos-*");
    writeInventory();
    const role = { name: join(packageRoot, "roles/registry"), tasks_from: "new-agent" };
    writeFileSync(join(folder, "new.yml"), JSON.stringify([{ hosts: "a1", tasks: [{ import_role: role }] }]));
    await succeed("run", "new.yml");
    await pull("a1", await deployedTag());
  });

  test("a host that is removed from the registry copies its images to a remaining host first", async () => {
    const tags = tagsOn("a2");
    await runRole("-e", '{"registry_leaving": ["a2", "a3"]}');
    expect([storesOn("a3"), tagsOn("m1")]).toEqual([["m1"], tags]);
    expect(host("a3").sh("ls /usr/local/sbin")).not.toContain("provision-registry");
    await pull("a3", await deployedTag());
  });
});
