/** A task's settings apply to both a module's queries and its steps. */
import { expect, test } from "vitest";
import { createFakeHost, type Texts } from "../../support/fake-host.ts";
import { planModule, scriptPrints } from "./run-module.ts";

const within = (environment: Texts) => ({ context: { call: { environment } as never } });

test("systemd with scope user runs systemctl with the task's XDG_RUNTIME_DIR", async () => {
  const task = { name: "a", scope: "user", state: "started" };
  const own = { XDG_RUNTIME_DIR: "/own" };
  const { runs } = await planModule("systemd", task, scriptPrints("property LoadState=loaded"), within(own));
  expect(runs.map(({ env }) => env)).toEqual([own]);
});

test("pip's check-mode dry run honors break_system_packages", async () => {
  const task = { name: "a", state: "latest", break_system_packages: true };
  const listed = scriptPrints("word pip", "a==1");
  const { scripts } = await planModule("pip", task, [listed, listed], { context: { check: true } });
  const host = createFakeHost({ programs: { pip: 'echo "$PIP_BREAK_SYSTEM_PACKAGES"' } });
  expect(scripts.slice(1).map(host.ask)).toMatchObject([{ stdout: "1\n" }]);
});
