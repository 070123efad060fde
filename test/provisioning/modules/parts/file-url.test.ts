import { expect, test } from "vitest";
import type { PathResult } from "../../../../src/provisioning/host-scripts/query.ts";
import {
  hostFileContentSource,
  hostFileQueries,
  hostFileResponse,
  smallFileResponse,
} from "../../../../src/provisioning/modules/parts/file-url.ts";

const url = "file:///a%20b";
const stat = { exists: true, type: "file", size: 9 };
const digests = { code: 0, stdout: Buffer.from("md5 m\nsha1 s\n"), stderr: Buffer.alloc(0) };
const answerFor = (at: object) => hostFileResponse(url, { at: at as PathResult, digests });
const sent = { status: 200, body: new Uint8Array(), elapsedMs: 0, url, headers: {} };

test("a file: URL yields an HTTP-style response that points to the file on the host", () => {
  expect(hostFileQueries("/a b", ["md5"])).toMatchObject({
    at: { path: "/a b", follow: true },
    digests: { args: ["/a b", "md5"] },
  });
  const answer = answerFor({ stat, sha256: "x" });
  const file = { file: "/a b", sizeBytes: 9, digests: { md5: "m", sha1: "s", sha256: "x" } };
  expect(answer).toEqual({ ...sent, headers: { "content-length": "9" }, file });
  expect(hostFileContentSource(answer)).toEqual({ hostFile: "/a b", sha256: "x", sizeBytes: 9 });
});

test.each([
  [{ stat: { exists: false }, denied: true }, "this user may not read it: become: true may help"],
  [{ stat }, "this user may not read it: become: true may help"],
  [{ stat: { exists: false } }, "there is no such file on the host"],
  [{ stat: { ...stat, type: "directory" } }, "it is not a file but a directory"],
])("a file: URL fails if it names no readable file (path state: %j, error: %s)", (at, failure) =>
  expect(answerFor(at)).toEqual({ ...sent, status: -1, failure }),
);

test("a checksum list at a file: URL is returned whole, or fails if the file cannot be read", () => {
  const content = Buffer.from("sums");
  expect([{ stat, content }, { stat }].map((at) => smallFileResponse(url, at as PathResult))).toEqual([
    { ...sent, body: content },
    { ...sent, status: -1, failure: "it is not a file that this user can read" },
  ]);
});
