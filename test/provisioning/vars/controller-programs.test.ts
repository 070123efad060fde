/** The run stands still while a program of the controller answers: each has a time limit, and only one has the terminal. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { readPasswordFile } from "../../../src/provisioning/vars/vault/password-source.ts";
import { folderWith } from "../written-files.ts";
import { contextOf, renderText, span } from "./contexts.ts";

vi.mock("node:child_process", () => ({ execFileSync: vi.fn(() => Buffer.from("answer")) }));

const lastOptions = () => vi.mocked(execFileSync).mock.lastCall?.[2];
function optionsOf(lookup: string) {
  renderText(`{{ lookup(${lookup}) }}`, span, contextOf({}));
  return lastOptions();
}

test("a command has a quarter of an hour and 64 MiB, and reads nothing", () => {
  expect(optionsOf("'pipe', 'x'")).toMatchObject({
    timeout: 900_000,
    maxBuffer: 2 ** 26,
    stdio: ["ignore", "pipe", "pipe"],
  });
});

test.each([
  ["", 10_000],
  [", timeout=3", 3000],
])("a request with %j has %i ms, and its process five seconds more", (option, timeoutMs) => {
  const options = optionsOf(`'url', 'https://127.0.0.1:1/'${option}`);
  expect(options).toMatchObject({
    timeout: timeoutMs + 5000,
    maxBuffer: 2 ** 26,
    stdio: ["pipe", "pipe", "pipe"],
  });
  expect(JSON.parse(String(options?.input))).toMatchObject({ timeoutMs, limit: 2 ** 26 });
});

test("a password's program has two minutes, and may ask on the terminal", () => {
  vi.mocked(execFileSync).mockReturnValueOnce(Buffer.from("answer"));
  readPasswordFile(join(folderWith({ pw: "#!/bin/sh\n" }), "pw"), "it");
  expect(lastOptions()).toEqual({ timeout: 120_000, stdio: ["inherit", "pipe", "pipe"] });
});
