import { expect, test } from "vitest";
import { hostError } from "../../src/scheduler/host-error.ts";

const thrown = (code: string, more: object) =>
  Object.assign(new Error(`${code}: why, there`), { code, ...more });
const listen = { syscall: "listen", address: "0.0.0.0", port: 5050 };

test.each([
  [
    "a port that is taken",
    thrown("EADDRINUSE", listen),
    "Cannot listen on 0.0.0.0:5050: another process does",
  ],
  ["a foreign address", thrown("EADDRNOTAVAIL", listen), "this host has no such address"],
  ["a port for root", thrown("EACCES", listen), "only root may"],
  [
    "a name that is none",
    thrown("ENOTFOUND", { syscall: "getaddrinfo", hostname: "h" }),
    "Cannot listen on h: it is no address",
  ],
  ["a folder of others", thrown("EACCES", { syscall: "open", path: "/x" }), 'Cannot use "/x": why'],
  [
    "a folder that cannot be made",
    thrown("ENOENT", { syscall: "mkdir", path: "/x" }),
    'Cannot use "/x": why',
  ],
  ["a long path", thrown("ENAMETOOLONG", { syscall: "mkdir", path: "/x" }), 'Cannot use "/x": why'],
  ["a full disk", thrown("ENOSPC", { syscall: "write" }), "Cannot write to disk: why"],
])("%s is told as the host's fault", (_what, error, message) => {
  expect(hostError(error)).toMatchObject({
    name: "ProvisionError",
    message: expect.stringContaining(message),
  });
});

test("a file in a folder's place is named for doctor, a folder that is shut is not", () => {
  const of = (code: string) => hostError(thrown(code, { syscall: "mkdir", path: "/x" }));
  expect(of("EEXIST")).toMatchObject({ obstacle: { file: "/x" } });
  expect(of("EACCES")).toMatchObject({ obstacle: undefined });
});

test("who wrote names the file where the error does not", () => {
  expect(hostError(thrown("ENOSPC", { syscall: "write" }), "/log")).toMatchObject({
    message: 'Cannot use "/log": why',
  });
});

test("anything else stays as it is", () => {
  for (const error of [new Error("x"), thrown("ECONNRESET", { syscall: "read" }), "text"])
    expect(hostError(error)).toBe(error);
});
