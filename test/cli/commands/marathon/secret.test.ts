import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { soleLeadership } from "../../../../src/scheduler/marathon/leadership.ts";
import { runMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { newKeyFile } from "../../../../src/scheduler/marathon/secrets/keyring.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

const directory = mkdtempSync(join(tmpdir(), "provision-secret-"));
writeFileSync(join(directory, "key"), newKeyFile(0));
const marathon = await runMarathon({
  bindIp: "127.0.0.1",
  port: 0,
  hostname: "127.0.0.1",
  detector: { current: undefined, onChange: () => () => undefined, close: () => undefined },
  leadership: soleLeadership,
  store: new MemoryStore(),
  secretsKeyFile: join(directory, "key"),
  framework: { user: "nobody", name: "marathon" },
  log: () => undefined,
});
afterAll(async () => {
  await marathon.stop();
  rmSync(directory, { recursive: true });
});

async function cli(line: string, input = "") {
  const env = { PROVISION_MARATHON_URL: marathon.url, XDG_STATE_HOME: directory };
  const io = capturedIo({ env, readStdin: async () => Buffer.from(input, "latin1") });
  const code = await runCommandLine(line.split(" "), io);
  return { code, text: io.output() + io.errors() };
}
const put = (path: string, body: string) => fetch(marathon.url + path, { method: "PUT", body });

test("the output of setting, using, listing and removing secrets matches golden/secret.txt", async () => {
  const app = JSON.stringify(
    {
      id: "/web",
      cmd: "serve",
      instances: 0,
      secrets: { p: { source: "shop/pw" } },
      env: { P: { secret: "p" } },
    },
    null,
    1,
  );
  let transcript = "";
  const run = async (line: string, input?: string): Promise<void> => {
    const { code, text } = await cli(line, input);
    transcript += `$ provision ${line} (exit ${code})\n${text.replace(/\d{4}-\S+Z/, "YYYY-MM-DDThh:mm:ssZ")}\n`;
  };
  await run("secret list");
  await run("app deploy -", app);
  await run("app deploy --dry-run -", app);
  expect((await fetch(`${marathon.url}/v2/apps/web`)).status).toBe(404);
  for (const line of ["shop/pw hunter2", "shop/pw=hunter2", "shop/../pw", "shop/pw"])
    await run(`secret set ${line}`);
  for (const input of ["x".repeat(65_537), "one", "one", "two"]) await run("secret set shop/pw", input);
  expect((await put("/v2/apps/web", app)).status).toBe(201);
  await run("secret list");
  await run("secret rm shop/pw");
  await run("secret set /unused", "x".repeat(65_536));
  await run("secret rm unused");
  await run("secret rm unused --yes");
  await run("secret rm unused");
  await expect(transcript).toMatchFileSnapshot("../../../golden/secret.txt");
});

test.each([
  ["", "pw\n", "pw"],
  ["", " pw \r\n", " pw "],
  [" --raw", "pw\n", "pw\n"],
  ["", "a\nb\n", "a\nb\n"],
  ["", "\xff\x01\n", "\xff\x01\n"],
])(
  "secret set%s strips the newline only from one-line text without --raw (input: %j, stored: %j)",
  async (option, input, stored) => {
    await cli(`secret set value${option}`, input);
    const response = await put("/v2/secrets/value", JSON.stringify({ valueBase64: btoa(stored) }));
    expect(await response.json()).toMatchObject({ change: "unchanged" });
  },
);

test.each([
  ["bad", "hunter2", 400],
  ["bad", '{"hunter2": 1}', 400],
  ["bad", '{"valueBase64": "hunter2"}', 400],
  ["bad", '{"value": ""}', 422],
  ["bad?dryRun=true", '{"value": "hunter2"}', 400],
  ["bad+name", '{"value": "hunter2"}', 422],
])(
  "PUT /v2/secrets/%s with the body %s is rejected, and the response does not quote the secret",
  async (name, body, status) => {
    const response = await put(`/v2/secrets/${name}`, body);
    expect([response.status, await response.text()]).toEqual([
      status,
      expect.not.stringContaining("hunter2"),
    ]);
    expect((await cli("secret list --json")).text).not.toContain("bad");
  },
);

test.each([
  ["\xef\xbb\xbfpw", /^warning: marked starts with a UTF-8 byte order mark.*tail -c \+4/],
  ["\xff\xfep\0w\0\r\0\n\0", /^warning: marked is UTF-16.*iconv/],
  ["\xfe\xff\0p\0w", /^warning: marked is UTF-16/],
  ["\xff\xfe\x01\0\x02", /^$/],
  ["pw\xef\xbb\xbf", /^$/],
])(
  "secret set stores the bytes %j unchanged, and warns if they are text with a byte order mark",
  async (input, warning) => {
    const { text } = await cli("secret set marked", input);
    expect(text.replace(/^Secret .*\n/, "")).toMatch(warning);
    const response = await put("/v2/secrets/marked", JSON.stringify({ valueBase64: btoa(input) }));
    expect(await response.json()).toMatchObject({ change: "unchanged" });
  },
);
