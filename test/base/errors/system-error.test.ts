import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import {
  fromSystemError,
  hasCode,
  isPlainTextPeer,
  isResourceExhausted,
  isUntrustedCertificate,
  systemErrorDescription,
  withWriteTarget,
} from "../../../src/base/errors/system-error.ts";

function thrownBy(work: () => unknown): unknown {
  try {
    work();
  } catch (error) {
    return error;
  }
  throw new Error("nothing was thrown");
}
const missing = thrownBy(() => readFileSync("/nonexistent/x"));
const spawned = Object.assign(new Error("spawn rsync ENOENT"), { code: "ENOENT", syscall: "spawn rsync" });
const full = Object.assign(new Error("ENOSPC: no space left on device, write"), {
  code: "ENOSPC",
  syscall: "write",
});

test.each([
  [missing, 'Cannot open "/nonexistent/x": no such file or directory', undefined],
  [spawned, "Cannot start: it is not installed", undefined],
  [
    full,
    "Cannot write: no space left on device",
    "free up disk space; use df -h to find the full file system",
  ],
])("%s is reported as a system error", (error, message, fix) => {
  expect(fromSystemError(error)).toMatchObject({ message, fix });
});

test("a full-disk error names the path being written, and other errors keep their own path", () => {
  const copying = Object.assign(new Error(full.message), {
    code: "ENOSPC",
    syscall: "copyfile",
    path: "/source",
  });
  expect(fromSystemError(withWriteTarget("/cache", copying))?.message).toBe(
    'Cannot write "/cache": no space left on device',
  );
  expect(fromSystemError(withWriteTarget("/cache", missing))?.message).toContain("/nonexistent/x");
});

const failed = (code: string, syscall = "open", path = "/x") =>
  Object.assign(new Error(`${code}: why, ${syscall}`), { code, syscall, path });

test.each([
  [failed("EACCES", "scandir"), 'list the directory "/x": why', "ls -ld"],
  [failed("EROFS", "mkdir"), 'create the directory "/x": why', "writable"],
  [failed("EMFILE", "spawn sh"), 'start "/x": why', "ulimit -n 65536"],
  [failed("ENFILE"), 'open "/x": why', "stop other programs"],
  [withWriteTarget("/y", failed("EDQUOT")), 'write "/y": why', "quota"],
])('the system error %s becomes the message "Cannot %s", with a suggested fix', (error, message, fix) => {
  expect(fromSystemError(error)).toMatchObject({
    code: "system-error",
    message: `Cannot ${message}`,
    fix: expect.stringContaining(fix),
  });
});

test("a missing file with a non-UTF-8 name gets an explanation, and systemErrorDescription strips the error code", () => {
  expect(fromSystemError(failed("ENOENT", "open", "/a\ufffdb"))?.state).toContain("not valid UTF-8");
  expect([failed("E2BIG"), new Error("see EIO: a, b")].map(systemErrorDescription)).toEqual([
    "why",
    "see EIO: a, b",
  ]);
});

test.each([
  [isResourceExhausted, "EMFILE ENFILE ENOBUFS ENOMEM EAGAIN EADDRNOTAVAIL"],
  [
    isUntrustedCertificate,
    "DEPTH_ZERO_SELF_SIGNED_CERT SELF_SIGNED_CERT_IN_CHAIN UNABLE_TO_GET_ISSUER_CERT UNABLE_TO_GET_ISSUER_CERT_LOCALLY UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  ],
])("a system error check matches its own error codes and no others (check: %o, codes: %s)", (is, codes) => {
  const all = `${codes} ECONNREFUSED EADDRINUSE ENOSPC CERT_HAS_EXPIRED`.split(" ");
  expect(all.filter((code) => is(failed(code))).join(" ")).toBe(codes);
});

test("an internal error is not reported as a system error", () => {
  for (const error of [new TypeError("x"), Object.assign(new Error("x"), { code: "ERR_X" }), "text"])
    expect(fromSystemError(error)).toBeUndefined();
});

test("hasCode matches an Error that has any of the given codes", () => {
  expect([
    hasCode(missing, "EACCES", "ENOENT"),
    hasCode(missing, "EACCES"),
    hasCode({ code: "ENOENT" }, "ENOENT"),
  ]).toEqual([true, false, false]);
  expect(systemErrorDescription("text")).toBe("text");
});

test.each([
  ["EPROTO", "SSL routines:wrong version number", true],
  ["ERR_SSL_PACKET_LENGTH_TOO_LONG", "packet length too long", true],
  ["ERR_SSL_WRONG_VERSION_NUMBER", "wrong version number", true],
  ["EPROTO", "SSL routines:alert handshake failure", false],
  ["EINVAL", "wrong version number", false],
])(
  "isPlainTextPeer detects a peer without TLS (error code %s, message %j, detected: %s)",
  (code, message, isPlain) => {
    expect(isPlainTextPeer(Object.assign(new Error(message), { code }))).toBe(isPlain);
  },
);
