/** The haproxy role's tasks that install an operator's certificates, validated by a real HAProxy. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { whyNoHaproxy } from "../support/haproxy.ts";
import { runPlaybookText, useTemporaryDirectories } from "../support/run-playbook.ts";
import { because } from "../support/skip-reasons.ts";

const role = join(import.meta.dirname, "../../roles/haproxy");

function makeCertificate(path: string): string {
  const make = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", "-subj", "/CN=x"];
  const text = execFileSync("openssl", [...make, "-keyout", "-"], { stdio: ["ignore", "pipe", "ignore"] });
  writeFileSync(path, text);
  return text.toString();
}

describe.skipIf(because(whyNoHaproxy))("haproxy_certificate_files", () => {
  let folder = "";
  useTemporaryDirectories((made) => {
    folder = made;
  });

  /** Returns the exit code and the number of tasks that changed something. */
  async function run(given: readonly string[]): Promise<readonly (number | undefined)[]> {
    const vars = { haproxy_certificate_files: given, haproxy_certificate_dir: onHost() };
    const playbook = `
- hosts: all
  gather_facts: false
  vars_files: [${role}/vars/main.yml]
  tasks:
    - import_tasks: ${role}/tasks/certificates.yml
`;
    const { summary } = await runPlaybookText({ folder, playbook, extraVars: [JSON.stringify(vars)] });
    return [summary.exitCode, summary.recap[0]?.changed];
  }
  const onHost = (): string => join(folder, "on-host");

  test("HAProxy's certificates are readable only by root, never replaced by an invalid file, and removed once unlisted", async () => {
    const given = join(folder, "given");
    mkdirSync(given);
    const good = makeCertificate(join(given, "a.pem"));
    makeCertificate(join(given, "b (1).pem"));
    expect(await run(["given"])).toEqual([0, 2]);
    expect(await run(["given"])).toEqual([0, 0]);
    expect(readdirSync(onHost())).toEqual(["a.pem", "b (1).pem"]);
    expect(statSync(onHost()).mode & 0o777).toBe(0o700);
    expect(statSync(join(onHost(), "a.pem")).mode & 0o777).toBe(0o600);
    writeFileSync(join(given, "a.pem"), good.slice(0, good.length / 2));
    expect(await run(["given"])).toEqual([2, 0]);
    expect(readFileSync(join(onHost(), "a.pem"), "utf8")).toBe(good);
    expect(await run(["given/b (1).pem"])).toEqual([0, 1]);
    expect(readdirSync(onHost())).toEqual(["b (1).pem"]);
    expect(await run(["given/c.pem"])).toEqual([2, 0]);
    expect(await run([])).toEqual([0, 1]);
    expect(existsSync(onHost())).toBe(false);
  }, 240_000);
});
