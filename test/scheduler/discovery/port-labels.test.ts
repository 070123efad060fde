import { expect, test } from "vitest";
import { readPortWishes } from "../../../src/scheduler/discovery/port-labels.ts";
import type { ServedApp } from "../../../src/scheduler/discovery/served-app.ts";

function wishesOf(labels: Readonly<Record<string, string>>) {
  const told: string[] = [];
  return { ...readPortWishes({ labels } as ServedApp, 1, 10, (problem) => told.push(problem)), told };
}

test.each([
  ["AUTH", true],
  ["BACKEND_NETWORK_ALLOWED_ACL", true],
  ["BIND_ADDR", true],
  ["SSL_CERT", true],
  ["BALANCE", false],
])(
  "a label %s that is not valid is told, and leaves the port more open than was meant: %s",
  (name, isTooOpen) => {
    const label = `HAPROXY_1_${name}`;
    expect(wishesOf({ [label]: "no good" })).toMatchObject({
      isTooOpen,
      told: [expect.stringContaining(label)],
    });
  },
);

test("what was meant as a password is never told", () => {
  expect(wishesOf({ HAPROXY_1_AUTH: "s3cret" }).told.join()).not.toContain("s3cret");
});
