import { afterAll, expect, test, vi } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { marathonWithoutMesos } from "../../../support/marathon-without-mesos.ts";

const marathon = await marathonWithoutMesos();
afterAll(() => marathon.stop());

const idle = { cmd: "serve", instances: 0, healthChecks: [{ protocol: "TCP" }] };
const volume = { container: { volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 16 } }] } };

/** Runs on a terminal if `answer` is given. */
async function app(line: string, definition?: object, answer?: string) {
  const prompt = vi.fn(async () => answer ?? "");
  const io = capturedIo({
    env: { PROVISION_MARATHON_URL: marathon.url },
    readStdin: async () => Buffer.from(JSON.stringify(definition)),
    isTTY: answer !== undefined,
    canAsk: answer !== undefined,
    prompt,
  });
  const code = await runCommandLine(["app", ...line.split(" ")], io);
  return { code, out: io.output(), errors: io.errors(), questions: prompt.mock.calls.length };
}
const isInternal = async (id: string): Promise<boolean> =>
  (await app(`show ${id}`)).out.includes("internal: yes");

test.each([
  ["declined", "", "n", { code: 1, questions: 1 }, false],
  ["accepted", "", "y", { code: 0, questions: 1 }, true],
  ["skipped", " --yes", "n", { code: 0, questions: 0 }, true],
  ["previewed", " --dry-run", "n", { code: 0, questions: 0 }, false],
  ["scripted", "", undefined, { code: 0, questions: 0 }, true],
])(
  "adding a volume to a public app warns once that the app will stop being publicly reachable (confirmation: %s)",
  async (id, option, answer, result, internal) => {
    await app("deploy -", { id, ...idle });
    const deployed = await app(`deploy -${option}`, { id, ...idle, ...volume }, answer);
    expect(deployed).toMatchObject(result);
    expect(deployed.errors.match(/goes offline.*internal: false/g)).toHaveLength(1);
    expect(await isInternal(id)).toBe(internal);
  },
);

test.each([
  ["unset", { ...volume, internal: false }, volume, /^warning: \/unset\/in\/web .*internal: false/],
  ["removed", volume, {}, /^warning: \/removed\/in\/web becomes reachable.*internal: true/],
  ["kept", {}, { ...volume, internal: false }, undefined],
  ["chosen", {}, { internal: true }, undefined],
  ["same", volume, { ...volume, mem: 64 }, undefined],
])(
  "an app in a nested group gets a warning only if it becomes internal or public implicitly (test group: %s)",
  async (id, before, after, warning) => {
    const group = (fields: object) => ({
      id,
      groups: [{ id: "in", apps: [{ id: "web", ...idle, ...fields }] }],
    });
    await app("deploy -", group(before));
    const { errors, questions } = await app("deploy -", group(after), "y");
    expect(/^.* becomes .*$/m.exec(errors)?.[0]).toEqual(warning && expect.stringMatching(warning));
    expect(questions).toBe(warning === undefined ? 0 : 1);
  },
);

test("a rollback asks for confirmation before it makes an app internal", async () => {
  await app("deploy -", { id: "back", ...idle, ...volume });
  await app("deploy -", { id: "back", ...idle, ...volume, internal: false });
  expect(await app("rollback back", undefined, "n")).toMatchObject({ code: 1, questions: 1 });
  expect(await isInternal("back")).toBe(false);
});

test("an API request that makes an app internal by adding a volume gets a Warning header", async () => {
  await app("deploy -", { id: "api", ...idle });
  const response = await fetch(`${marathon.url}/v2/apps/api`, {
    method: "PUT",
    body: JSON.stringify(volume),
  });
  expect(response.headers.get("warning")).toContain("internal: false");
});
