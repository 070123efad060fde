import { expect, test } from "vitest";
import { parseImageConfig } from "../../../src/cluster/client/image-config.ts";

const empty = { exposedPorts: [], volumes: [], entrypoint: [], cmd: [] };

test.each([
  [null, {}],
  [{ Cmd: null, Volumes: null, Healthcheck: { Test: ["NONE"] } }, {}],
  [{ ExposedPorts: { 80: {}, "53/UDP": {} } }, { exposedPorts: ["80/tcp", "53/udp"] }],
  [
    { Healthcheck: { Test: ["CMD-SHELL", "x"], Interval: 0, Timeout: 5e8, StartPeriod: 6e10, Retries: 0 } },
    { healthcheck: { test: ["CMD-SHELL", "x"], timeoutSeconds: 0.5, startPeriodSeconds: 60 } },
  ],
])("the Docker image configuration %j is parsed as %j", (config, expected) => {
  expect(parseImageConfig(config)).toStrictEqual({ ...empty, ...expected });
});

test("a malformed configuration is rejected with the field's name", () => {
  expect(() => parseImageConfig({ Cmd: "serve" })).toThrow("Cmd: ");
});
