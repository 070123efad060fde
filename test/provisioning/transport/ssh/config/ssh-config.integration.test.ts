/** Compares our ssh_config parser with OpenSSH's, whose result `ssh -G` prints. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { sshSettings } from "../../../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import fc from "../../../../support/property.ts";
import { sshOptionsFrom } from "../../session-helpers.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-ssh-g-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let count = 0;

interface Understood {
  readonly hostname: string;
  readonly port: string;
  readonly user: string;
  readonly timeout: string;
  readonly keys: readonly string[];
  readonly way: string;
  readonly only: string;
}

function bySsh(file: string, given: readonly string[], host: string): Understood {
  const words = given.flatMap((option) => ["-o", option]);
  const text = execFileSync("ssh", ["-G", "-F", file, ...words, host], { encoding: "utf8", stdio: "pipe" });
  const all = (name: string): string[] =>
    [...text.matchAll(new RegExp(`^${name} (.*)$`, "gm"))].map(([, value = ""]) => value);
  const one = (name: string): string => all(name)[0] ?? "";
  return {
    hostname: one("hostname"),
    port: one("port"),
    user: one("user"),
    only: one("identitiesonly"),
    timeout: one("connecttimeout").replace("none", "10"),
    // If none is configured, ssh prints its defaults.
    keys: all("identityfile").filter((path) => path.startsWith("/k")),
    way: one("proxyjump").replace("none", ""),
  };
}

async function byUs(file: string, given: readonly string[], host: string): Promise<Understood> {
  const settings = await sshSettings({
    name: host,
    connection: "ssh",
    host,
    connectTimeoutMs: 10_000,
    hostKeyChecking: "strict",
    sshConfigFile: file,
    sshOptions: sshOptionsFrom(given.join("\n")),
  });
  return {
    hostname: settings.host,
    port: String(settings.port),
    user: settings.user,
    only: settings.identitiesOnly ? "yes" : "no",
    timeout: String(settings.connectTimeoutMs / 1000),
    keys: settings.identityFiles.filter((path) => path.startsWith("/k")),
    way: settings.jumps.join(","),
  };
}

async function expectAlike(config: string, given: readonly string[] = [], host = "box"): Promise<void> {
  const file = join(folder, `config-${count++}`);
  writeFileSync(file, config);
  expect(await byUs(file, given, host), config).toEqual(bySsh(file, given, host));
}

test.each([
  'Match originalhost box exec "true"\n  User one\nHost box\n  User two\n',
  'Match originalhost box exec "test %h = box && exit 1"\n  User one\nHost box\n  User two\n',
  "Match !exec false host box\n  Port 7\n",
  "Host !box *\n  Port 1\nHost b?x other\n  Port=2\nPort 3\n",
  'Host "box"\n  IdentityFile "/k/a b"\n  IdentityFile /k/c # comment\n  IdentityFile=/k/c\n',
  "Host box\n  Hostname %h.example.com\nMatch host *.example.com\n  User inner\nMatch final host box.*\n  Port 9\n",
  "ProxyJump none\nHost box\n  ProxyJump late\n",
  "Match user deploy\n  Port 5\nHost box\n  User deploy\nMatch user deploy\n  Port 6\n",
  `Host other\n  Include ${folder}/never\nHost box\n  ConnectTimeout 1m5s\n`,
  "Match all\n  Port 4\nMatch localuser nobody\n  Port 5\n",
])("the config %j is interpreted as by ssh -G", async (config) => {
  await expectAlike(config);
});

test("command-line options take precedence, as in OpenSSH", async () => {
  await expectAlike("Host box\n  User file\n  Port 1\n  IdentityFile /k/file\n", [
    "User=line",
    "IdentityFile /k/line",
    "IdentitiesOnly=yes",
    'ConnectTimeout "30"',
    "ProxyJump=a@b:3,c",
  ]);
});

const word = fc.constantFrom("box", "b*", "!box", "other", "*", "box.lan", "!other");
const option = fc.oneof(
  fc.constantFrom("a", "b", "c").map((user) => `User ${user}`),
  fc.integer({ min: 1, max: 9 }).map((port) => `Port=${port}`),
  fc.constantFrom("/k/1", '"/k/2 3"', "/k/4").map((file) => `IdentityFile ${file}`),
  fc.constantFrom("box.lan", "%h.lan").map((name) => `HostName ${name}`),
  fc.constantFrom("none", "j1", "u@j2:3").map((jump) => `ProxyJump ${jump}`),
  fc.constantFrom("yes", "no").map((is) => `IdentitiesOnly ${is}`),
);
const block = fc.oneof(
  fc.array(word, { minLength: 1, maxLength: 3 }).map((words) => `Host ${words.join(" ")}`),
  fc
    .constantFrom("host", "!host", "originalhost", "user")
    .chain((name) =>
      fc.array(word, { minLength: 1, maxLength: 2 }).map((words) => `Match ${name} ${words.join(",")}`),
    ),
  fc.constantFrom("Match all", "Match final", "Match user a,b", "Match exec true", "Match !exec true"),
);

test("random blocks and options are interpreted as by ssh -G", async () => {
  const texts = fc.array(fc.tuple(block, fc.array(option, { maxLength: 3 })), { maxLength: 5 });
  await fc.assert(
    fc.property(texts, (blocks) =>
      expectAlike(
        blocks.map(([head, lines]) => [head, ...lines.map((line) => `  ${line}`)].join("\n")).join("\n"),
      ),
    ),
    { numRuns: 150 },
  );
});

test("the config path may start with ~", async () => {
  vi.stubEnv("HOME", folder);
  onTestFinished(() => void vi.unstubAllEnvs());
  writeFileSync(join(folder, "at-home"), "Port 2200\n");
  expect(await byUs("~/at-home", [], "web")).toMatchObject({ port: "2200" });
});
