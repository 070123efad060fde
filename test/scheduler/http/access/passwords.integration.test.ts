import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import {
  credentialsIn,
  PasswordAuthenticator,
  throttlingKeyOfAddress,
} from "../../../../src/scheduler/http/access/passwords.ts";
import {
  canSee,
  formatUsers,
  hashPassword,
  isAdminUser,
  parseUsers,
  rights,
  tokenOf,
  type UserFile,
  verifyPassword,
} from "../../../../src/scheduler/http/access/users.ts";
import { HttpError } from "../../../../src/scheduler/http/http-error.ts";
import type { HttpRequest } from "../../../../src/scheduler/http/request.ts";

vi.mock("../../../../src/scheduler/http/access/users.ts", { spy: true });

const folder = mkdtempSync(join(tmpdir(), "provision-users-"));
const file = join(folder, "users");
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const ann: UserFile[string] = {
  rights: "deploy",
  groups: ["/team-a"],
  password: await hashPassword("s:cret.1"),
};
const write = (users: UserFile | string): void =>
  writeFileSync(file, typeof users === "string" ? users : formatUsers(users));

const basic = (text: string): string => `Basic ${Buffer.from(text).toString("base64")}`;
const requestFrom = (authorization: string | undefined, clientAddress = "10.0.0.1"): HttpRequest =>
  ({ header: () => authorization, clientAddress }) as unknown as HttpRequest;
const statusOf = async (passwords: PasswordAuthenticator, authorization?: string, address?: string) => {
  try {
    return (await passwords.check(requestFrom(authorization, address)))?.name;
  } catch (error) {
    if (error instanceof HttpError) return error.status;
    throw error;
  }
};

test("a user name with dots is read back unchanged from the users file and from a bearer token", () => {
  const name = "ann.lee@example.com";
  expect(Object.keys(parseUsers(`${name} read / scrypt:a:b\n`))).toEqual([name]);
  expect(credentialsIn(`Bearer ${tokenOf(name, "s.cret")}`)).toEqual({ name, password: "s.cret" });
});

test.each([
  ["Basic YW5uOnM6Y3JldA==", { name: "ann", password: "s:cret" }],
  ["bearer ann.s.cret", { name: "ann", password: "s.cret" }],
  ["token=ann.secret", { name: "ann", password: "secret" }],
  ["Basic OnB3", { name: "", password: "pw" }],
  [" Basic  YTo+Pj4/Pz8= ", { name: "a", password: ">>>???" }],
  ["Bearer a~b~c.~", { name: "a.b.c", password: "~" }],
  ["Basic YX5iOmM=", { name: "a~b", password: "c" }],
  ["Basic w6k64oKs", { name: "é", password: "€" }],
  ["BasicOnB3", undefined],
  ["not token=ann.secret", undefined],
  ["Bearer ann.secret more", undefined],
  ["Bearer ann", undefined],
  ["Negotiate abc", undefined],
  [undefined, undefined],
])("the Authorization header %s gives the expected credentials", (header, expected) => {
  expect(credentialsIn(header)).toEqual(expected);
});

test("a group covers everything below it, but not ids that only share its prefix", () => {
  const user = { name: "ann", rights: "read", groups: ["/team-a", "/shared/db"] } as const;
  const ids = ["/", "/team-a", "/team-a/www", "/team-ab/www", "/shared", "/shared/db/pg", "/b/team-a/www"];
  expect(ids.filter((id) => canSee(user, id))).toEqual(["/team-a", "/team-a/www", "/shared/db/pg"]);
  expect(ids.filter((id) => canSee({ ...user, groups: ["/"] }, id))).toEqual(ids);
});

test("an unknown right, a trailing slash or a missing field makes the users file invalid", () => {
  expect([parseUsers(""), parseUsers(formatUsers({ ann }))]).toEqual([{}, { ann }]);
  const line = formatUsers({ ann });
  for (const wrong of [line.replace("deploy", "root"), line.replace("/team-a", "/team-a/"), "ann deploy\n"])
    expect(() => parseUsers(line + wrong)).toThrow("line 2 is not a valid user entry");
});

test("a user in the file can log in with the password until the user is removed", async () => {
  const log: string[] = [];
  const passwords = new PasswordAuthenticator({ realm: "Mesos", file, log: (line) => log.push(line) });
  // While there are no users, named credentials are rejected and do not fall back to the forwarding daemon's identity.
  expect([passwords.areThere, await statusOf(passwords), await statusOf(passwords, basic("ann:x"))]).toEqual([
    false,
    undefined,
    401,
  ]);
  const later = vi.spyOn(performance, "now");
  const wait = (ms: number): void => void later.mockReturnValue(performance.now() + ms);
  write({ ann });
  wait(2_000);
  expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe("ann");
  expect(await statusOf(passwords, "Bearer ann.s:cret.1")).toBe("ann");
  expect(await statusOf(passwords, basic("ann:s:cret.2"))).toBe(401);
  expect(await statusOf(passwords, basic("constructor:s:cret.1"))).toBe(401);
  expect(await statusOf(passwords)).toBeUndefined();
  write("broken");
  wait(2_000);
  expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe("ann");
  expect(log).toEqual([expect.stringContaining("line 1")]);
  write({});
  wait(2_000);
  expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe(401);
  later.mockRestore();
});

test("unparsable credentials are rejected instead of falling back to the forwarding daemon's identity", async () => {
  write({ ann });
  const passwords = new PasswordAuthenticator({ realm: "Mesos", file, log: expect.fail });
  const encodedAnew = Buffer.from("Bearer\u00a0ann.s:cret.1").toString("latin1");
  expect(await statusOf(passwords, encodedAnew)).toBe(401);
});

test("password guessing is throttled without locking out known users or other addresses", async () => {
  write({ ann });
  const passwords = new PasswordAuthenticator({ realm: "Mesos", file, log: expect.fail });
  expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe("ann");
  const guesses = Array.from({ length: 50 }, (_, index) => statusOf(passwords, basic(`ann:${index}`)));
  const answers = await Promise.all(guesses);
  expect([answers.filter((status) => status === 401).length, answers.at(-1)]).toEqual([6, 429]);
  expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe("ann");
  expect(await statusOf(passwords, basic("ann:other"), "10.0.0.2")).toBe(401);
});

test.each(["ann:s:cret.1", "root:of-a-flag"])(
  "a throttled client cannot distinguish the correct credentials %s from wrong ones",
  async (right) => {
    write({ ann });
    const admin = { user: "root", password: "of-a-flag" };
    const passwords = new PasswordAuthenticator({ realm: "Mesos", file, admin, log: expect.fail });
    const name = await statusOf(passwords, basic(right));
    const guesses = [...Array.from({ length: 100 }, (_, index) => `${name}:${index}`), right];
    const answers = await Promise.all(guesses.map((guess) => statusOf(passwords, basic(guess), "10.0.0.2")));
    expect(answers.slice(-2)).toEqual([429, 429]);
    expect(await statusOf(passwords, basic(right))).toBe(name);
  },
);

test("IPv6 addresses are throttled by their /64 network", () => {
  const one = ["2001:db8:1:2::", "2001:db8:1:2::1", "2001:db8:1:2:3:4:5:6"].map(throttlingKeyOfAddress);
  expect(new Set(one)).toEqual(new Set(["2001:db8:1:2"]));
  expect(
    ["::1", "1::4:5:6:7:8", "2001:db8::2", "::ffff:10.0.0.1", "10.0.0.1"].map(throttlingKeyOfAddress),
  ).toEqual(["0:0:0:0", "1:0:0:4", "2001:db8:0:0", "::ffff:10.0.0.1", "10.0.0.1"]);
});

test("a verified password stays cached when other users are added", async () => {
  write({ ann });
  const passwords = new PasswordAuthenticator({ realm: "Mesos", file, log: expect.fail });
  expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe("ann");
  const later = vi.spyOn(performance, "now");
  later.mockReturnValue(performance.now() + 2_000);
  write({ ann, bob: ann });
  const guesses = Array.from({ length: 7 }, (_, index) => statusOf(passwords, basic(`ann:${index}`)));
  expect((await Promise.all(guesses)).at(-1)).toBe(429);
  expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe("ann");
  later.mockRestore();
});

test("many users can log in at once from one address, but only six concurrent guesses are checked", async () => {
  const names = Array.from({ length: 9 }, (_, index) => `user${index}`);
  write(Object.fromEntries(names.map((name) => [name, ann])));
  const passwords = new PasswordAuthenticator({ realm: "test", file, log: () => undefined });
  const allWith = (password: string) =>
    Promise.all(names.map((name) => statusOf(passwords, basic(`${name}:${password}`))));
  expect(await allWith("s:cret.1")).toEqual(names);
  const clock = vi.spyOn(performance, "now").mockReturnValue(performance.now());
  onTestFinished(() => clock.mockRestore());
  expect(await allWith("wrong")).toEqual([401, 401, 401, 401, 401, 401, 429, 429, 429]);
});

test("a repeated wrong password counts as one guess, and is accepted as soon as it becomes the user's password", async () => {
  write({ ann: { ...ann, password: await hashPassword("new") } });
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const passwords = new PasswordAuthenticator({ realm: "test", file, log: expect.fail });
  for (let left = 100; left > 0; left--) expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe(401);
  expect(await statusOf(passwords, basic("ann:new"))).toBe("ann");
  write({ ann });
  now.mockReturnValue(2_000);
  expect(await statusOf(passwords, basic("ann:s:cret.1"))).toBe("ann");
});

test("a throttled client cannot tell which wrong passwords others have tried", async () => {
  write({ ann });
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const passwords = new PasswordAuthenticator({ realm: "test", file, log: expect.fail });
  expect(await statusOf(passwords, basic("ann:old"), "10.0.0.2")).toBe(401);
  await Promise.all(Array.from({ length: 100 }, (_, index) => statusOf(passwords, basic(`ann:${index}`))));
  expect(await statusOf(passwords, basic("ann:old"))).toBe(429);
});

test("from the sixth wrong password on, the wait doubles from a second up to ten", async () => {
  vi.mocked(verifyPassword).mockClear().mockResolvedValue(false);
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => {
    now.mockRestore();
    vi.mocked(verifyPassword).mockReset();
  });
  const passwords = new PasswordAuthenticator({
    realm: "",
    admin: { user: "a", password: "b" },
    log: expect.fail,
  });
  let guesses = 0;
  const guess = () =>
    passwords
      .check(requestFrom(basic(`a:${guesses++}`)))
      .catch((error: HttpError) => error.headers?.["Retry-After"]);
  const waits: number[] = [];
  for (let left = 17; left > 0; left--) {
    const seconds = await guess();
    if (seconds === undefined) continue;
    waits.push(Number(seconds));
    now.mockReturnValue(performance.now() + Number(seconds) * 1_000 - 1);
    expect(await guess()).toBe("1");
    now.mockReturnValue(performance.now() + 1);
  }
  expect([waits, vi.mocked(verifyPassword).mock.calls.length]).toEqual([[1, 2, 4, 8, 10, 10], 11]);
});

test("only an admin has all rights", () => {
  expect(rights.filter((each) => isAdminUser({ name: "a", rights: each, groups: ["/"] }))).toEqual(["admin"]);
});

test("one invalid group makes its line invalid", () => {
  expect(() => parseUsers("ann read /a,b scrypt:a:b\n")).toThrow("line 1 is not a valid user entry");
});

test.each([
  [undefined, undefined],
  [file, expect.stringContaining("provision user add")],
])("a 401 explains how to get a password only if there is a users file (%#)", (path, details) => {
  expect(new PasswordAuthenticator({ realm: "", file: path, log: expect.fail }).wanted().details).toEqual(
    details,
  );
});

describe("passwords with a fake hash function", () => {
  /** Every user's password is "right". */
  function played(users: UserFile = { ann }) {
    write(users);
    const time = { ms: 10_000 };
    const now = vi.spyOn(performance, "now").mockImplementation(() => time.ms);
    const hashed = vi
      .mocked(verifyPassword)
      .mockClear()
      .mockImplementation(async (password) => password === "right");
    onTestFinished(() => {
      now.mockRestore();
      hashed.mockReset();
    });
    const log: string[] = [];
    const passwords = new PasswordAuthenticator({ realm: "", file, log: (line) => log.push(line) });
    const ask = (text: string, address?: string) => statusOf(passwords, basic(text), address);
    /** Replaces the file by renaming, as `provision user` does. */
    const change = (next: UserFile | string, ms = 1_000): void => {
      writeFileSync(`${file}.new`, typeof next === "string" ? next : formatUsers(next));
      renameSync(`${file}.new`, file);
      time.ms += ms;
    };
    const guess = (count: number, word = "guess") =>
      Promise.all(Array.from({ length: count }, (_, index) => ask(`ann:${word}${index}`)));
    return { passwords, ask, guess, change, time, hashed, log };
  }

  test("a password is hashed once, whether right or wrong, concurrent or later, even after users are added", async () => {
    const { ask, change, hashed } = played();
    const both = () =>
      Promise.all(["ann:right", "ann:right", "ann:wrong", "ann:wrong"].map((text) => ask(text)));
    expect([await both(), await both(), hashed.mock.calls.length]).toEqual([
      ...Array(2).fill(["ann", "ann", 401, 401]),
      2,
    ]);
    change({ ann, bob: ann });
    expect([await ask("ann:right"), hashed.mock.calls.length]).toEqual(["ann", 2]);
  });

  test("a logged-in user has the rights and groups from the users file until that entry changes, and a user set by a flag is an admin", async () => {
    const { passwords, change } = played();
    const user = await passwords.check(requestFrom(basic("ann:right")));
    expect(user).toMatchObject({ name: "ann", rights: "deploy", groups: ["/team-a"] });
    change({ ann: { ...ann, groups: ["/team-b"] } });
    expect(user?.isStill?.()).toBe(false);
    const byFlag = new PasswordAuthenticator({
      realm: "",
      admin: { user: "ab", password: "c" },
      log: expect.fail,
    });
    expect([await byFlag.check(requestFrom(basic("ab:c"))), await statusOf(byFlag, basic("a:bc"))]).toEqual([
      { name: "ab", rights: "admin", groups: ["/"] },
      401,
    ]);
  });

  test("guesses from one IPv6 network count together, and also lock out known users there", async () => {
    const { ask } = played();
    await ask("ann:right");
    const answers: unknown[] = [];
    for (let index = 0; index < 70; index += 1) answers.push(await ask(`ann:${index}`, `fd00::${index}`));
    expect([
      answers.indexOf(429),
      await ask("ann:right", "fd00::a"),
      await ask("ann:right", "fd01::a"),
    ]).toEqual([6, 429, "ann"]);
  });

  test("passwords are hashed one at a time, and at most a hundred may wait", async () => {
    const { ask, hashed } = played();
    const goesOn = Promise.withResolvers<boolean>();
    hashed.mockReturnValue(goesOn.promise);
    const answers = Array.from({ length: 102 }, (_, index) => ask(`ann:${index}`, `10.0.0.${index}`));
    expect([await answers.at(-1), hashed.mock.calls.length]).toEqual([429, 1]);
    goesOn.resolve(false);
    expect(await Promise.all(answers)).toEqual([...Array(101).fill(401), 429]);
  });

  test("the users file is checked once a second for added and removed users", async () => {
    const { passwords, ask, change, time } = played();
    const user = await passwords.check(requestFrom(basic("ann:right")));
    change({ bob: ann }, 999);
    expect([await ask("bob:right"), user?.isStill?.()]).toEqual([401, true]);
    time.ms += 1;
    expect([user?.isStill?.(), await ask("ann:right"), await ask("bob:right")]).toEqual([false, 401, "bob"]);
  });

  test("an invalid users file is logged once", async () => {
    const { ask, change, time, log } = played();
    await ask("ann:right");
    change("broken");
    await ask("ann:right");
    time.ms += 1_000;
    expect([await ask("ann:right"), log]).toEqual(["ann", [expect.stringContaining("line 1")]]);
  });

  test("a correct password gives its address five new attempts without throttling", async () => {
    const { ask, guess } = played();
    await guess(5);
    expect([await ask("ann:right"), await guess(7, "more")]).toEqual(["ann", [...Array(6).fill(401), 429]]);
  });

  test("a user who has logged in before bypasses throttling of the address until 64 more wrong passwords come from it", async () => {
    const { ask, guess, time } = played();
    await ask("ann:right");
    await guess(6);
    await guess(63, "more");
    const answers = [
      await ask("ann:right"),
      await ask("ann:right"),
      await ask("ann:last"),
      await ask("ann:right"),
    ];
    time.ms += 1_000;
    expect([...answers, await ask("ann:right")]).toEqual(["ann", "ann", 429, 429, "ann"]);
  });

  test("the authenticator forgets old addresses and wrong passwords once it has recorded more than 10,000", async () => {
    const { ask, guess, hashed } = played();
    await guess(6);
    for (let index = 0; index < 9_998; index += 1) await ask(`ann:${index}`, `address ${index}`);
    expect(await ask("ann:more")).toBe(429);
    for (const last of ["the last", "one more"]) await ask(`ann:${last}`, last);
    hashed.mockClear();
    expect([await ask("ann:guess0"), hashed.mock.calls.length]).toEqual([401, 1]);
  });

  test("a throttled client gets Retry-After in seconds, rounded up", async () => {
    const { passwords, guess, time } = played();
    await guess(6);
    time.ms += 1_000;
    await guess(1, "more");
    time.ms += 500;
    await expect(passwords.check(requestFrom(basic("ann:x")))).rejects.toMatchObject({
      headers: { "Retry-After": "2" },
    });
  });
});

test("existing password hashes still verify: scrypt with N = 32768, r = 8, p = 1", async () => {
  // Generated with Python's hashlib.scrypt.
  const stored = "scrypt:8PHy8_T19vf4-fr7_P3-_w:LLY4lk7fbo-U8lodPyIvu9dLFSpYanwz6z7Zt5efmOs";
  expect(await Promise.all([stored, stored.slice(0, -4)].map((each) => verifyPassword("pw", each)))).toEqual([
    true,
    false,
  ]);
  expect(ann.password).toMatch(/^scrypt:[\w-]{22}:[\w-]{43}$/);
});

test("the users file has one line per user, with an optional plain-text password at the end", () => {
  const long = "9".repeat(64);
  const text = `A_b-c read /a.b/c-1/dd,/e scrypt:a-:b_ kept\n${long} admin / scrypt:c:d\n`;
  const users: UserFile = {
    "A_b-c": { rights: "read", groups: ["/a.b/c-1/dd", "/e"], password: "scrypt:a-:b_", kept: "kept" },
    [long]: { rights: "admin", groups: ["/"], password: "scrypt:c:d" },
  };
  expect([parseUsers(text), formatUsers(users)]).toEqual([users, text]);
});

test.each([
  ...["-ann", "ann:", "a~b", "a".repeat(65)].map((name) => `${name} read / scrypt:a:b`),
  ...["a/", "/A", "//a", "/a/B"].map((group) => `ann read ${group} scrypt:a:b`),
  ...["plain", "xscrypt:a:b", "scrypt:a:b:c", "scrypt::b", "scrypt:a:"].map((hash) => `ann read / ${hash}`),
])("the line %j is not a valid user entry", (line) =>
  expect(() => parseUsers(line)).toThrow("line 1 is not a valid user entry"),
);

test("the Basic challenge names the realm, with quotes and line breaks removed", () => {
  expect(new PasswordAuthenticator({ realm: 'a"b\\c\r\nd"', log: expect.fail }).wanted()).toMatchObject({
    message: "Invalid username or password.",
    headers: { "WWW-Authenticate": 'Basic realm="abcd"' },
  });
});

test("a daemon without any passwords treats a request with credentials as anonymous", async () => {
  expect(
    await statusOf(new PasswordAuthenticator({ realm: "", log: expect.fail }), basic("ann:x")),
  ).toBeUndefined();
});
