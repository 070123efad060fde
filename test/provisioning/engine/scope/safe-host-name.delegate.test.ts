/** A delegate whose name comes from a host, and is therefore untrusted. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { failures, runPlaybookText, useTemporaryDirectories } from "../../../support/run-playbook.ts";
import { LoggingHosts } from "../logging-hosts.ts";
import { play } from "../one-line-plays.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

async function delegateTo(said: string, ofAll: string) {
  const hosts = new LoggingHosts();
  const ran = await runPlaybookText({
    folder,
    inventory: "web",
    files: { "group_vars/all.yml": ofAll },
    playbook: play(`tasks: [{command: do-it, delegate_to: "{{ said }}"}]`, "web"),
    request: {
      factCache: { read: (name) => (name === "web" ? { said } : undefined), write: () => undefined },
    },
    openSession: hosts.openSession,
  });
  return {
    reached: hosts.plans.map(({ name }) => name).filter((name) => name !== "web"),
    failed: failures(ran),
  };
}

test.each(["inventory_hostname", "inventory_hostname_short", "ansible_host"])(
  "a delegate name supplied by a managed host cannot inject a command on the controller through %s",
  async (name) => {
    const ofAll = `ansible_ssh_common_args: "{{ lookup('pipe', 'touch ${folder}/asked; true ' ~ ${name}) }}"`;
    await delegateTo(`a;touch ${folder}/ran`, ofAll);
    expect(["asked", "ran"].filter((file) => existsSync(join(folder, file)))).toEqual(["asked"]);
  },
);

test("a password lookup is not run with the name of a delegate that is not in the inventory", async () => {
  const ofAll = `ansible_password: "{{ lookup('pipe', 'test web = ' ~ inventory_hostname) }}"`;
  expect(await delegateTo("far", ofAll)).toEqual({ reached: ["far"], failed: [] });
});
