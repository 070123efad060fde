/** Tests the output and exit codes of cluster subcommands, mostly with unreachable hosts. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { packageRoot } from "../../../support/provision.ts";

let dir = "";
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-verbs-"));
  writeFileSync(join(dir, "off.ini"), "[mesos_slaves]\noff ansible_host=127.0.0.1 ansible_port=1\n");
  writeFileSync(join(dir, "here.ini"), "[mesos_slaves]\nhere ansible_connection=local\n");
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

async function provision(words: string) {
  const io = capturedIo({ cwd: dir, packageRoot, env: { HOME: dir, PATH: process.env["PATH"] } });
  const code = await runCommandLine(words.split(" "), io);
  return { code, out: io.output(), errors: io.errors() };
}

test("status distinguishes an unreachable host from a reachable one", async () => {
  expect(await provision("status -i off.ini")).toMatchObject({
    code: 4,
    out: expect.stringMatching(/^off +unreachable$/m),
  });
  const { hosts, mesos } = JSON.parse((await provision("status -i here.ini --json")).out);
  expect([hosts, mesos]).toEqual([
    [
      expect.objectContaining({
        host: "here",
        upSince: expect.stringMatching(/^\d{4}-/),
        services: expect.any(Array),
      }),
    ],
    null,
  ]);
});

test("doctor reports that no host is reachable, as text and as JSON", async () => {
  expect(await provision("doctor -i off.ini")).toMatchObject({
    code: 4,
    out: expect.stringContaining("off"),
  });
  const { findings } = JSON.parse((await provision("doctor -i off.ini --json")).out);
  expect(findings).toMatchObject([{ kind: "host-unreachable", hosts: ["off"] }]);
});

test("logs reports an unreachable host and exits with 4", async () => {
  const { code, out, errors } = await provision("logs haproxy -i off.ini");
  expect([code, out, errors]).toEqual([4, "", expect.stringMatching(/^off: /)]);
});

test("logs queries the Mesos agent only for app logs", async () => {
  expect((await provision("logs /www -i here.ini")).errors).toContain("mesos-slave is not responding");
  expect((await provision("logs haproxy -i here.ini")).errors).not.toContain("mesos-slave");
});

test("forget reports an unreachable host and exits with 4", async () => {
  expect(await provision("forget off.ini")).toMatchObject({
    code: 4,
    errors: expect.stringMatching(/^off: /),
  });
});

test("decommission stops the cluster's services but not general-purpose ones", async () => {
  const { out } = await provision("decommission here -i here.ini --check --json");
  const items = out
    .split("\n")
    .filter((line) => line !== "")
    .flatMap((line) => JSON.parse(line).item ?? []);
  expect(items).toEqual(["mesos-slave", "haproxy", "haproxy-bridge"]);
});

test.each([
  ["decommission", "provision decommission slave3"],
  ["logs haproxy --since soon", 'invalid --since value "soon"'],
  ["logs haproxy --grep (", 'invalid --grep pattern "("'],
  ["logs haprxy", "provision logs haproxy"],
  ["logs www", "provision logs /www"],
  ["logs hosts.ini", "provision logs SERVICE -i hosts.ini"],
  ["open hosts.ini", "provision open -i hosts.ini"],
  ["open --port 8000", "provision open marathon --port 8000"],
  ["open -i here.ini", "the SSH tunnel needs a host in the group mesos_masters"],
  ["doctor here.ini", "provision doctor -i here.ini"],
  ["restart haproxy s1", "provision restart haproxy -l s1"],
  ["standalone x", 'unexpected argument "x"'],
  ["standalone --agent-port 5050", "the master, the agent and Marathon each need their own port"],
  ["standalone --work-dir=", "--work-dir is empty"],
])(
  "an invalid command line exits with 1 and names the mistake or the correct command (provision %s)",
  async (words, said) => {
    expect(await provision(words)).toMatchObject({ code: 1, errors: expect.stringContaining(said) });
  },
);
