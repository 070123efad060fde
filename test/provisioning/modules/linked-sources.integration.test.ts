import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/json.ts";
import { because, whyNotRoot } from "../../support/because.ts";
import { LocalHost, localFacts } from "./local-host.ts";

const root = mkdtempSync(join(tmpdir(), "provision-linked-"));
const home = join(root, "home");
const host = new LocalHost({ shell: ["sh"], facts: localFacts(root) });
const sh = (script: string): string => execFileSync("sh", ["-c", script], { cwd: root }).toString();
const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPdeployKeyExampleOnly";
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.skipIf(because(whyNotRoot))("what root reads in a user's folder", () => {
  beforeAll(() => {
    sh(`umask 022; chmod 755 .; mkdir etc home home/parts; mkdir -m 700 closed
echo secret >closed/file; echo open >etc/open; echo secret >etc/secret; tar -cf etc/secret.tar -C etc secret; chmod 600 etc/secret*
cd home; ln -s ../etc ../etc/secret ../etc/secret.tar ../etc/open ../closed/file .; ln -s ../../etc/secret parts; ln -s secret id.pub; touch ../id; ln -s ../id .; mkfifo fifo; chown -hR 4321 .
ln -s ../etc/secret roots; ln -s secret roots-to-his; ln -s /proc/self/mounts ../mtab`);
  });

  test.each<[string, JsonObject]>([
    ["authorized_key", { user: "root", key, path: `${home}/secret`, manage_dir: false }],
    ["assemble", { src: `${home}/parts`, dest: `${home}/out` }],
    ["copy", { src: `${home}/secret`, dest: `${home}/out`, remote_src: true }],
    ["copy", { src: `${home}/file`, dest: `${home}/out`, remote_src: true }],
    ["copy", { src: `${home}/etc/`, dest: `${home}/folder`, remote_src: true }],
    ["unarchive", { src: `${home}/secret.tar`, dest: `${home}/parts`, remote_src: true }],
    ["slurp", { src: `${home}/secret` }],
    ["slurp", { src: `${home}/etc/secret` }],
    ["slurp", { src: `${home}/roots-to-his` }],
    ["fetch", { src: `${home}/secret`, dest: `${home}/out`, flat: true }],
    ["uri", { url: "http://127.0.0.1:1/", method: "POST", src: `${home}/secret`, remote_src: true }],
    ["tempfile", { path: `${home}/etc` }],
  ])("%s does not go through his link to what is closed to him (%#)", async (module, args) => {
    expect((await host.run(module, args)).fail).toContain("by a link that others can put into");
    expect(sh("find home -type f")).toBe("");
    expect(readdirSync(join(root, "etc"))).toEqual(["open", "secret", "secret.tar"]);
  });

  const disk = { state: "present", fstab: `${root}/fstab`, fstype: "none" };
  test.each<[string, JsonObject]>([
    ["user", { name: "root", generate_ssh_key: true, ssh_key_file: `${home}/id` }],
    ["user", { name: "no:such", home: `${home}/etc/new/home` }],
    ["mount", { ...disk, src: "none", path: `${home}/etc` }],
    ["mount", { ...disk, src: `${home}/etc`, path: `${root}/shown`, opts: "ro,bind" }],
  ])("%s does not hand his link to a program that would follow it (%#)", async (module, args) => {
    const { fail } = await host.run(module, args);
    expect(fail).toContain("by a link that others can put into");
  });

  test("his link to what everybody may read is followed", async () => {
    await host.run("copy", { src: `${home}/open`, dest: `${root}/copied`, remote_src: true });
    expect(readFileSync(`${root}/copied`, "utf8")).toBe("open\n");
  });

  test.each([
    ["home/roots", "secret\n"],
    ["mtab", " /proc "],
  ])("root's own link %s is followed", async (link, text) => {
    const { result } = await host.run("slurp", { src: `${root}/${link}` });
    expect(atob(String(result.content))).toContain(text);
  });

  test("a FIFO in the place of his keys is not waited for", async () => {
    await host.run("authorized_key", { user: "root", key, path: `${home}/fifo`, manage_dir: false });
    expect(sh("[ -f home/fifo ] && cat home/fifo; rm home/fifo")).toBe(`${key} \n`);
  });
});
