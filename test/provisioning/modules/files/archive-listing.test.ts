/** The archives were created with Python's tarfile and zipfile. */
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import {
  kindOfArchive,
  listArchive,
  listZip,
} from "../../../../src/provisioning/modules/files/archive-listing.ts";

const archives = {
  pax: "H4sIAAAAAAACA+3XMQ6CMBgF4M6eoieg7U9LJxPdHL1CDSQaiTGoSY9vw2ACookxLSjvY4Ctw+PvazPBopOBNaZ9B/33wHehJDFuWAK3y9U1YUk2T5lwSfIvtHyVvyKr+/mTNoxL5B/dGuBHMfjaLsEabf9b+0n/k1GMk8P+H7//M7HaOr+pXFk18fIfyP2ROcm8m384/SnJuEf/R6dyxc/uul+WYpzHL7AJjyhFxO35/838hytAd/5Jk9I4/6fgMQKzNo3+t8/9r9H/afrf8PpwOuIMME81TfD+R1pbCve/FP/ezOcfAAAAAAAAAP7fHaiz8mMAKAAA",
  gnu: "H4sIAAAAAAACA+3XSwrCMBAG4DlKTtAk46TZ6tpcoiKIKBV8gMc37UKwVEEksZr/6yLddfF3Hqk0JWci71x/RsNz5L02wqQcZXA5nZujUlSoSjdZ8q/FPMvfspdh/mwcKYP8k1sA/CiCj60yfKOf/96/M//ZWlLcoP+nn/+VnodDuwnbdpcw/5Hc75lbz4P8fbcuqoD5n9xaf+e5ovUWk3+//7+o/9gBHuufxTrB/p8D6rBsk53/sf6XqH/Mf0hqzxO8/7HIjOP9L8ePWHj9AwAAAAAAAMD/uwH27hRMACgAAA==",
};
const longName = `${"d/".repeat(60)}x`;

test.each(Object.entries(archives))(
  "a tar in the %s format is listed, whether compressed or not",
  (_format, text) => {
    const packed = Buffer.from(text, "base64");
    const entries = [
      {
        path: "a",
        type: "file",
        mode: 0o640,
        sizeBytes: 700,
        mtime: 0,
        owner: { name: "", id: 0 },
        group: { name: "", id: 0 },
        sha256: "7fb638fe6a8de3603d5fe85dcec0f41371f4bb55a21964244cd96e1b7466fce3",
      },
      { path: "b", type: "link", mode: 0o777, target: "a" },
      {
        path: longName,
        type: "file",
        mode: 0o600,
        sizeBytes: 1,
        mtime: 0,
        owner: { name: "", id: 0 },
        group: { name: "", id: 0 },
        sha256: "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881",
      },
      { path: "l2", type: "link", mode: 0o777, target: longName },
    ];
    expect(listArchive(packed)).toEqual(entries);
    expect(listArchive(gunzipSync(packed))).toEqual(entries);
    expect(listArchive(packed.subarray(0, 60))).toBeUndefined();
    expect(listArchive(gunzipSync(packed).subarray(0, 1024))).toBeUndefined();
  },
);

test.each([
  ["gzip", [0x1f, 0x8b, 8]],
  ["bzip2", [0x42, 0x5a, 0x68]],
  ["xz", [0xfd, 0x37, 0x7a, 0x58]],
  ["zstd", [0x28, 0xb5, 0x2f, 0xfd]],
  ["zip", [0x50, 0x4b, 3, 4]],
  ["zip", [0x50, 0x4b, 5, 6]],
  ["unknown", [0x50, 0x4b, 7, 8]],
])("%s is detected by its first bytes", (kind, bytes) => {
  expect(kindOfArchive(Uint8Array.from(bytes))).toBe(kind);
});

const zip = () =>
  Buffer.from(
    "UEsDBBQAAAAIAAAAIQCDFtyMAwAAAAEAAAABAAQAYf7KAACrAABQSwMEFAAAAAAAAAAhAAAAAAAAAAAAAAAAAAIAAABkL1BLAwQUAAAAAAAAACEAQ7636AEAAAABAAAAAQAAAGxhUEsDBBQAAAAAAAAAIQCDFtyMAQAAAAEAAAABAAAAd3hQSwECFAMUAAAACAAAACEAgxbcjAMAAAABAAAAAQAEAAIAAAAAAAAAoIEAAAAAYf7KAABoaVBLAQIUAxQAAAAAAAAAIQAAAAAAAAAAAAAAAAACAAAAAAAAAAAAAADoQSYAAABkL1BLAQIUAxQAAAAAAAAAIQBDvrfoAQAAAAEAAAABAAAAAAAAAAAAAAD/oUYAAABsUEsBAhQAFAAAAAAAAAAhAIMW3IwBAAAAAQAAAAEAAAAAAAAAAAAAAKSBZgAAAHdQSwUGAAAAAAQABADDAAAAhgAAAAAA",
    "base64",
  );

test("a zip lists Unix modes and symlinks, and no mode for members from Windows", () => {
  const x = {
    type: "file",
    sizeBytes: 1,
    sha256: "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881",
  };
  expect(listZip(zip())).toEqual([
    { path: "a", mode: 0o640, ...x },
    { path: "d", type: "directory", mode: 0o750 },
    { path: "l", type: "link", mode: 0o777, target: "a" },
    { path: "w", mode: undefined, ...x },
  ]);
});

const [member, end] = ["PK\x01\x02", "PK\x05\x06"];
test.each([
  ["is encrypted", member, 8, 1],
  ["is compressed with bzip2", member, 10, 12],
  ["has a damaged central directory", member, 0, 0],
  ["is a zip64", end, 10, 0xffff],
  ["has no end-of-central-directory record", end, 0, 0],
])("the controller does not try to list the members of a zip that %s", (_, record, offset, value) => {
  const bytes = zip();
  bytes.writeUInt16LE(value, bytes.indexOf(record) + offset);
  expect(listZip(bytes)).toBeUndefined();
});

/** Builds a zip whose members all share one stored mebibyte, as in a zip bomb. */
function zipOfMebibytes(count: number): Buffer {
  const stored = Buffer.alloc(30 + 2 ** 20);
  const [entry, last] = [Buffer.from(`${member.padEnd(46, "\0")}f`), Buffer.from(end.padEnd(22, "\0"))];
  entry.writeUInt32LE(2 ** 20, 20);
  entry.writeUInt16LE(1, 28);
  last.writeUInt16LE(count, 10);
  last.writeUInt32LE(stored.length, 16);
  return Buffer.concat([stored, ...Array<Buffer>(count).fill(entry), last]);
}

test("the controller does not list the members of a zip that expands to 64 MiB, however small the archive itself is", () => {
  expect(listZip(zipOfMebibytes(2))).toHaveLength(2);
  expect(listZip(zipOfMebibytes(64))).toBeUndefined();
});

function tarMember(type: string, body = ""): Buffer {
  const blocks = Buffer.alloc(body === "" ? 512 : 1024);
  const fields = { 0: "f", 124: body.length.toString(8), 156: type, 257: "ustar", 512: body };
  for (const [at, text] of Object.entries(fields)) blocks.write(text, Number(at));
  return blocks;
}

test("the controller does not list the members of a tar that contains a hard link", () => {
  expect(listArchive(Buffer.concat([tarMember("0"), tarMember("1")]))).toBeUndefined();
});

test("a truncated tar header is not listed as a member", () => {
  expect(listArchive(Buffer.concat([tarMember("0"), tarMember("0").subarray(0, 300)]))).toHaveLength(1);
});

test.each(["0 path=b\n", "no path=b\n", "9"])("the damaged pax record %j stops record parsing", (record) => {
  const tar = Buffer.concat([tarMember("x", `9 path=a\n${record}`), tarMember("0")]);
  expect(listArchive(tar)).toMatchObject([{ path: "a" }]);
});
