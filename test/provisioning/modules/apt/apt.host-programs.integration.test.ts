/** How apt and apt_key adapt to the host's programs. Uses a real shell with fake programs. */
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { createFakeHost, type FakeHost } from "../../../support/fake-host.ts";
import { because } from "../../../support/skip-reasons.ts";
import { planModule } from "../run-module.ts";

const tools = "cat env grep sed";

async function plannedOn(host: FakeHost, name: string, args: JsonObject) {
  const { scripts } = await planModule(name, args);
  const said = scripts.map((script, index) => [`script ${index}`, host.ask(script)]);
  return planModule(name, args, Object.fromEntries(said));
}

test.each<[JsonObject, boolean, RegExp]>([
  [{ upgrade: "yes" }, true, /^remove unused: aptitude -y .*confold.* safe-upgrade$/],
  [{ name: "*", state: "latest" }, true, /^remove unused: aptitude .* safe-upgrade$/],
  [{ upgrade: "full", default_release: "r" }, true, /^remove unused: aptitude .* -t r full-upgrade$/],
  [{ upgrade: "dist" }, true, /^upgrade old: apt-get /],
  [{ upgrade: "yes", force_apt_get: true }, true, /^upgrade old: apt-get /],
  [{ upgrade: "yes", fail_on_autoremove: true }, true, /^upgrade old: apt-get .*--no-remove/],
  [{ upgrade: "yes" }, false, /^upgrade old: apt-get /],
])(
  "apt with %j uses the same program to simulate and to upgrade (aptitude installed: %s)",
  async (args, has, wanted) => {
    const programs = {
      "apt-get": "echo 'Inst old [1] (2 r)'",
      ...(has && { aptitude: "echo 'Remv unused [1]'" }),
    };
    const host = createFakeHost({ programs, tools, files: { "/var/lib/dpkg/info/python3-apt.list": "" } });
    const { whys, commands } = await plannedOn(host, "apt", args);
    expect(`${whys}: ${commands}`).toMatch(wanted);
    expect(host.calls()).toEqual([expect.stringContaining("|-s|")]);
  },
);

const listing = (state: string, id: string) => `pub:${state}:255:22:11${id}:\nfpr:::::::::2211${id}:\n`;

test.each([
  ["fails if it has expired", listing("e", "ABCDEF01") + listing("-", "12345678"), 1],
  ["is accepted even if another key has expired", listing("-", "ABCDEF01") + listing("e", "12345678"), 0],
  ["is accepted if a renewed copy is also present", listing("e", "ABCDEF01") + listing("-", "ABCDEF01"), 0],
])("apt_key's import of a key from a keyserver %s", async (_claim, keyring, code) => {
  const host = createFakeHost({ programs: { gpg: 'for last do :; done; cat "$last"' }, tools });
  const { runs } = await plannedOn(host, "apt_key", { id: "abcdef01", keyserver: "k" });
  host.put("etc/apt/trusted.gpg.d/new.gpg", keyring);
  const ran = host.act(runs[1]);
  expect([ran.code, ran.stderr.includes("has expired")]).toEqual([code, code === 1]);
});

const key = (name: string) =>
  readFileSync(new URL(`../../../cases/keys/${name}.asc`, import.meta.url), "utf8");

test.skipIf(because(existsSync("/usr/bin/gpg") ? undefined : "there is no gpg")).each([
  ["prolonged", [0, 0], /^pub:-:/],
  ["expired", [0, 1], /^pub:e:/],
])(
  "an expired key is replaced in its existing file, since a source may refer to that file (new key: %s)",
  async (name, codes, kept) => {
    const file = "/etc/apt/trusted.gpg.d/makers.asc";
    const host = createFakeHost({
      files: { [file]: key("expired") },
      tools: `${tools} gpg mktemp chmod rm dd ls stat id`,
    });
    const listed = () => host.run(["gpg", "--with-colons", "--show-keys", file]).stdout;
    const id = /^fpr:+(\w+)/m.exec(listed())?.[1] ?? "";
    const { runs } = await plannedOn(host, "apt_key", { id, data: key(name) });
    const ended = runs.map((step) => host.act(step).code);
    expect([listed(), ended]).toEqual([expect.stringMatching(kept), codes]);
    expect(host.read(file)).toMatch(/^-----BEGIN/);
  },
);
