/** Loose spellings of values that Ansible treats as the canonical ones. */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { acceptsArgs, planModule } from "./run-module.ts";

const url = "https://example.com/a";
const started = { state: "started" };

test.each<[string, JsonObject, JsonObject, JsonObject]>([
  ["apt", {}, { upgrade: "True" }, { upgrade: "yes" }],
  ["apt", {}, { cache_valid_time: true }, { cache_valid_time: 1 }],
  ["apt", {}, { deb: ` ${url}\n` }, { deb: url }],
  ["apt_key", { url }, { id: "0XABCD1234\n" }, { id: "0XABCD1234" }],
  ["command", { cmd: "c" }, { executable: "" }, {}],
  ["copy", { dest: "/f", content: "" }, { owner: "1000\n", group: " 010" }, { owner: 1000, group: 10 }],
  ["file", { path: "/f" }, { owner: "00", group: "" }, { owner: 0 }],
  ["find", { paths: "/d" }, { depth: false }, { depth: 0 }],
  ["git", { repo: url, dest: "/d" }, { version: "v1\n" }, { version: "v1" }],
  ["package", {}, { package: "a" }, { name: "a" }],
  ["service", started, { service: "a", pattern: "" }, { name: "a" }],
  ["service", started, { unit: "a" }, { name: "a" }],
  ["sysvinit", { ...started, name: "a" }, { pattern: "" }, {}],
  ["ufw", {}, { logging: "False" }, { logging: "off" }],
  ["ufw", { rule: "allow" }, { interface_in: "eth0\n" }, { interface_in: "eth0" }],
  ["unarchive", { dest: "/d" }, { src: ` ${url}\n` }, { src: url }],
  ["uri", { url }, { follow_redirects: "False" }, { follow_redirects: "no" }],
  ["user", { name: "u" }, { group: "100\n", ssh_key_bits: false }, { group: 100, ssh_key_bits: 0 }],
  ["wait_for", {}, { port: false, delay: false, msg: "" }, { port: 0 }],
])("%s with %j treats the loosely written argument %j as %j", async (module, args, sloppy, plain) => {
  const { args: schema } = await loadModule(module);
  expect(schema.parse({ ...args, ...sloppy })).toEqual(schema.parse({ ...args, ...plain }));
});

test.each<[string, JsonObject]>([
  ["file", { path: "/f", owner: "007a" }],
  ["unarchive", { src: " a.tgz ", dest: "/d" }],
  ["user", { name: "u", ssh_key_type: "ED25519" }],
])("the %s module does not normalize the arguments %j", async (module, args) => {
  expect((await loadModule(module)).args.parse(args)).toMatchObject(args);
});

test("a password with a newline cannot inject another user's password", async () => {
  expect(await acceptsArgs("user", { name: "u", password: "!\nroot:" })).toBe(false);
});

test.each<JsonObject>([{}, { search_regex: "a" }])(
  "wait_for with port: false and %j times out with the same message about the file as without a port",
  async (more) => {
    const failure = async (port: JsonObject) =>
      (await planModule("wait_for", { path: "/f", timeout: 0, ...more, ...port })).plan;
    const plain = await failure({});
    expect(plain.fail).toMatch(/^\/f (was not present|did not contain)/);
    expect(await failure({ port: false })).toEqual(plain);
  },
);

test("a secret build argument is passed in the environment, not in argv", async () => {
  const build = { path: "/b", args: { DOCKER_HUB_TOKEN: "hunter2", DOCKER_HOST: "h", DOCKER_TLS_VERIFY: 1 } };
  const args = { name: "a", source: "build", build };
  const { commands, runs } = await planModule("docker_image", args, { "path /b": { type: "directory" } });
  expect(commands.join()).not.toContain("hunter2");
  expect(runs.at(-1)?.env).toEqual({ DOCKER_HUB_TOKEN: "hunter2" });
});

test("build arguments that would affect the docker client are passed in argv, unless they contain a secret", async () => {
  const steering = { BASH_ENV: "/x", https_proxy: "http://p", SSL_CERT_FILE: "/c", GODEBUG: "a=1" };
  const secret = { HTTP_PROXY: "ann:hunter2@p:3128", GOPROXY: "https://ann:hunter2@p", GOTOKEN: "hunter2" };
  const args = { name: "a", source: "build", build: { path: "/b", args: { ...steering, ...secret } } };
  const { runs } = await planModule("docker_image", args, { "path /b": { type: "directory" } });
  expect(runs.at(-1)?.env).toEqual(secret);
  expect(runs.at(-1)?.argv.filter((word) => word.includes("="))).toEqual(
    Object.entries(steering).map((pair) => pair.join("=")),
  );
});
