/** Reads source files on the controller, in a directory that contains a role. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  chmodSync,
  closeSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import type { TaskVariables } from "../../../../src/provisioning/engine/scope/task-variables.ts";
import {
  type FileSearch,
  readSources,
  resolveAgainstPlaybookDir,
} from "../../../../src/provisioning/engine/task/controller-files.ts";
import { SourceFileError } from "../../../../src/provisioning/engine/task/outcomes/registered-msg.ts";
import type { SourceRequest } from "../../../../src/provisioning/module-kit/module.ts";
import { useTemporaryDirectories } from "../../../support/run-playbook.ts";
import { contextOf } from "../../vars/contexts.ts";

let folder = "";
const vault = "$ANSIBLE_VAULT;1.1;AES256\n00\n";
const at = (path: string): string => join(folder, path);
function put(path: string, text: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text);
  chmodSync(at(path), 0o2641);
}
useTemporaryDirectories((made) => {
  folder = made;
  for (const [path, text] of Object.entries({ "role/files/f": "role", f: "play", "d/a": "a", "d/v": vault }))
    put(path, text);
});

const search = (opens = "opened"): FileSearch => ({
  folders: [at("role"), folder],
  role: at("role"),
  span: { file: "site.yml", line: 1, column: 1 },
  openVaultFile: () => Buffer.from(opens),
});
const read = (request: object, how = search()) =>
  readSources({ src: request as SourceRequest }, how, {} as TaskVariables).src;
const sum = (text: string, algorithm = "sha256"): string => createHash(algorithm).update(text).digest("hex");
const file = (text: string) => ({ kind: "file", bytes: Buffer.from(text), sha256: sum(text), mode: 0o2641 });
const secret = (text: string) => ({ ...file(text), mode: 0o600 });
const ofFiles = (path: string, more: object = {}) => ({ from: "files", in: "files", path, ...more });

test("a role's file overrides the playbook's, and a vault file is decrypted unless keepVault is set", () => {
  expect(read(ofFiles("f"))).toEqual(file("role"));
  expect([read(ofFiles("d/v")), read(ofFiles("d/v"), search("otherwise"))]).toEqual([
    secret("opened"),
    secret("otherwise"),
  ]);
  expect(read(ofFiles("d/v", { keepVault: true }))).toEqual(file(vault));
});

test("a file is cached, and read again when its mtime, size or inode changes", () => {
  const change = (text: string, seconds: number, path = "d/a") => {
    put(path, text);
    utimesSync(at(path), seconds, seconds);
    renameSync(at(path), at("d/a"));
    return read(ofFiles("d/a"));
  };
  expect([change("1", 1), change("3", 2), change("44", 2), change("55", 2, "new")]).toEqual(
    ["1", "3", "44", "55"].map(file),
  );
  expect(read(ofFiles("d/a"))).toBe(read(ofFiles("d/a")));
});

test("a controller file over 256 KiB is returned as a path with checksums, without its content", () => {
  const [small, large] = ["x".repeat(262_144), "x".repeat(262_144 + 1)];
  put("small", small);
  put("large", large);
  expect(read(ofFiles("small"))).toMatchObject({ kind: "file", sha256: sum(small) });
  const sums = { sha256: sum(large), sha1: sum(large, "sha1") };
  expect(read(ofFiles("large"))).toEqual({
    kind: "large",
    file: at("large"),
    ...sums,
    sizeBytes: large.length,
    mode: 0o2641,
  });
});

test("a file larger than 1 MiB is hashed completely", () => {
  const text = `${"x".repeat(1 << 20)}end`;
  put("huge", text);
  expect(read(ofFiles("huge"))).toMatchObject({ sha256: sum(text) });
});

test("a template is decrypted and rendered, keeps its mode, and is hashed after rendering", () => {
  put("role/templates/t", vault);
  const variables = { context: contextOf({ data: { x: "ü" } }) } as TaskVariables;
  const { src } = readSources(
    { src: { from: "template", path: "t" } as SourceRequest },
    search("ä {{ x }}"),
    variables,
  );
  expect(src?.kind === "file" && { ...src, bytes: Buffer.from(src.bytes) }).toEqual(file("ä ü"));
});

test("symlinks in a tree are followed unless they are dangling or circular, or keepLinks is set", () => {
  put("d/sub/b", "b");
  chmodSync(at("d/sub"), 0o750);
  for (const [name, target] of Object.entries({ l: "a", none: "nowhere", "sub/up": ".." }))
    symlinkSync(target, at(`d/${name}`));
  const link = (path: string, target: string) => ({ path, mode: 0o777, entry: { type: "link", target } });
  const plain = (path: string, text: string, more = {}) => ({
    path,
    mode: 0o2641,
    entry: { type: "file", file: at(`d/${path}`), sha256: sum(text), sizeBytes: text.length, ...more },
  });
  const sub = { path: "sub", mode: 0o750, entry: { type: "directory" } };
  const same = [link("none", "nowhere"), sub, plain("sub/b", "b"), link("sub/up", "..")];
  const followed = [
    plain("a", "a"),
    plain("l", "a"),
    ...same,
    { ...plain("v", "opened", { bytes: Buffer.from("opened") }), mode: 0o600 },
  ];
  for (const request of [ofFiles("d"), { from: "tree", path: "d" }])
    expect(read(request)).toEqual({ kind: "tree", entries: followed });
  expect(read(ofFiles("d", { keepLinks: true, keepVault: true }))).toEqual({
    kind: "tree",
    entries: [plain("a", "a"), link("l", "a"), ...same, plain("v", vault)],
  });
});

test("reading a directory as fragments returns only the files directly inside it", () => {
  put("d/sub/b", "b");
  const fragments = (v: string) => ({
    kind: "fragments",
    files: Object.entries({ a: "a", v }).map(([name, text]) => ({ name, bytes: Buffer.from(text) })),
  });
  expect(read({ from: "fragments", path: "d" })).toEqual(fragments("opened"));
  expect(read({ from: "fragments", path: "d", keepVault: true })).toEqual(fragments(vault));
  expect(read({ from: "fragments", path: "f" })).toEqual({ kind: "missing" });
});

test("a local source bypasses the search path, and resolving a path without reading it works for missing files", () => {
  expect(["f", "d", "none"].map((path) => read({ from: "local", path: at(path) }))).toEqual([
    file("play"),
    { kind: "tree", entries: [] },
    { kind: "missing" },
  ]);
  expect(["f", "d/", "none"].map((path) => read({ from: "place", path }))).toEqual([
    { kind: "place", path: at("role/files/f"), exists: true },
    { kind: "place", path: at("d/"), exists: true },
    { kind: "place", path: at("none"), exists: false },
  ]);
  expect(["x/", "/x", "~/x"].map((path) => resolveAgainstPlaybookDir(path, search()))).toEqual([
    at("x/"),
    "/x",
    join(homedir(), "x"),
  ]);
});

test.each([
  [
    ofFiles(""),
    "the path is empty",
    { code: "missing-file", why: "a variable in the path may be empty", fix: "when: NAME != ''" },
  ],
  [
    ofFiles("none"),
    "there is no such file on the controller",
    {
      code: "missing-file",
      why: expect.stringMatching(/^looked for \S+role.files.none, \S+role.none, \S+files.none, \S+none$/),
      msg: "Could not find or access 'none' on the Ansible Controller.",
    },
  ],
  [ofFiles("d/aa"), "there is no such file on the controller", { fix: expect.stringContaining("d/a") }],
  [
    { from: "template", path: "d" },
    "expected a file on the controller, found a directory",
    { code: "bad-argument" },
  ],
])("the request %j for a controller file is rejected because %s", (request, state, more) =>
  expect(() => read(request)).toThrow(expect.objectContaining({ state, span: search().span, ...more })),
);

test("a file system error is thrown as a SourceFileError, which fails only the task", () => {
  const openVaultFile = () => readFileSync(at("none"));
  expect(() => read(ofFiles("d/v"), { ...search(), openVaultFile })).toThrow(SourceFileError);
});

test("a dest on the controller is read like a src, and directories are looked up in the role's files/", () => {
  const sources = { src: { from: "fragments", path: "e" }, dest: { from: "tree", path: "e" } } as const;
  put("role/files/e/x", "x");
  expect(readSources(sources, search(), {} as TaskVariables)).toMatchObject({
    src: { files: [{ name: "x" }] },
    dest: { entries: [{ path: "x" }] },
  });
});

test("only a leading ~/ refers to the home directory, and a trailing slash is kept", () => {
  expect(resolveAgainstPlaybookDir("a~/x", search())).toBe(at("a~/x"));
  expect(read({ from: "place", path: "~/" })).toMatchObject({ path: join(homedir(), "/") });
});

test("keepLinks preserves symlinks while vault files are still decrypted", () => {
  symlinkSync("a", at("d/l"));
  const entries = [{ path: "a" }, { entry: { type: "link" } }, { entry: { sha256: sum("opened") } }];
  expect(read(ofFiles("d", { keepLinks: true }))).toMatchObject({ entries });
});

test("sockets and devices are rejected, but /dev/null is an empty file", async () => {
  await using server = createServer().listen(at("d/socket"));
  await once(server, "listening");
  for (const path of ["d/socket", "d"])
    expect(() => read(ofFiles(path))).toThrow("on the controller, found a socket or device");
  expect(read(ofFiles("/dev/null"))).toMatchObject({ kind: "file", sha256: sum("") });
});

test("a vault file of any size is decrypted, but only if there is a password", () => {
  put("large", vault + "0".repeat(262_144));
  expect(read(ofFiles("large"))).toEqual(secret("opened"));
  expect(read(ofFiles("large"), { ...search(), openVaultFile: undefined })).toMatchObject({ kind: "large" });
});

test("resolving a path neither removes nor adds a trailing slash", () => {
  const places = [at("d/"), at("d")];
  expect(places.map((path) => read({ from: "place", path }))).toEqual(
    places.map((path) => ({ kind: "place", path, exists: true })),
  );
});

test("reading a tree leaves no file descriptor open", () => {
  const lowestFree = (): number => {
    const descriptor = openSync(at("f"), "r");
    closeSync(descriptor);
    return descriptor;
  };
  const before = lowestFree();
  read({ from: "tree", path: "d" });
  expect(lowestFree()).toBe(before);
});
