/** Edge cases of the PostgreSQL modules that the data-driven cases omit. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { postgresqlQuery } from "../../../../src/provisioning/modules/postgresql/postgresql-login.ts";
import { acceptsArgs, planModule, scriptPrints, summarizeModule } from "../run-module.ts";

const rows = (...all: JsonObject[]) => scriptPrints(...all.map((row) => JSON.stringify(row)));

test.each<[object, string, boolean]>([
  [{}, "", false],
  [{ login_unix_socket: "/run/pg" }, "/run/pg", false],
  [{ login_unix_socket: "/run/pg", login_host: "localhost" }, "/run/pg", false],
  [{ login_unix_socket: "/run/pg", login_host: "db1" }, "db1", true],
  [{ login_host: "localhost" }, "localhost", false],
])(
  "a remote server, which other hosts may share, is read only when the task starts (login: %j, server: %j, remote: %s)",
  (login, host, isElsewhere) => {
    const { args, atItsTurn = false } = postgresqlQuery(
      "Q",
      { ssl_mode: "", session_role: "r", ...login },
      undefined,
    );
    expect([args?.slice(1, 3), atItsTurn]).toEqual([['SET ROLE "r";\nQ', host], isElsewhere]);
  },
);

describe("postgresql_user", () => {
  const role = { rolname: "u" };
  const queries = async (args: JsonObject, ...answer: JsonObject[]) =>
    (await summarizeModule("postgresql_user", { name: "u", ...args }, rows(...answer))).result?.queries;
  const setsPassword = ['ALTER USER "u" PASSWORD %(password)s'];

  test.each([
    [true, [/BEGIN;\nREVOKE .*\nDROP .*\nCOMMIT/]],
    [false, [/REVOKE .*\nCOMMIT/, /^\nDROP /]],
  ])(
    "revokes privileges and drops the role in one transaction only if fail_on_user is true (fail_on_user: %s)",
    async (fail_on_user, sent) => {
      const args = { name: "u", state: "absent", db: "d", priv: "CONNECT", fail_on_user };
      const { runs } = await planModule(
        "postgresql_user",
        args,
        rows({ role, is_needed: true }, { rights: ["CONNECT"] }),
      );
      expect(runs.map(({ stdin }) => new TextDecoder().decode(stdin))).toEqual(
        sent.map((sql) => expect.stringMatching(sql)),
      );
    },
  );

  // printf pu | md5sum
  const hash = "md5534b9a3588bdd87bf7c3b9d650e43e46";
  test.each<[JsonObject, string, string[]]>([
    [{ password: "p" }, "scram-sha-256", setsPassword],
    [{ password: "p" }, "md5", []],
    [{ password: hash }, "scram-sha-256", []],
    [{ password: "p", encrypted: false }, "scram-sha-256", []],
  ])(
    "a matching MD5 hash is replaced only if the server and the task allow SCRAM (arguments: %j, server: %s, statements: %j)",
    async (args, encryption, wanted) => {
      expect(await queries(args, { role, encryption }, { hash })).toEqual(wanted);
    },
  );

  test.each<[string, JsonObject, JsonObject[], string[]]>([
    [
      "an empty password changes nothing if the role has none",
      { password: "" },
      [{ role }, { hash: null }],
      [],
    ],
    ["an empty password removes the old one", { password: "" }, [{ role }, { hash: "md5x" }], setsPassword],
    [
      "an empty password is set if the current one cannot be read",
      { password: "" },
      [{ role }],
      setsPassword,
    ],
    [
      "a new role with an empty password gets no PASSWORD clause",
      { password: "" },
      [{}],
      ['CREATE USER "u"'],
    ],
    [
      "no_password_changes leaves an existing role unchanged",
      { password: "p", expires: "x", no_password_changes: true },
      [{ role }],
      [],
    ],
    [
      "no_password_changes still sets a new role's password",
      { password: "p", no_password_changes: true },
      [{ encryption: "md5" }],
      ['CREATE USER "u" PASSWORD %(password)s'],
    ],
    ["a matching expiry is left unchanged", { expires: "infinity" }, [{ role, has_expiry: true }], []],
    [
      "a different expiry is set",
      { expires: "infinity" },
      [{ role, has_expiry: false }],
      [`ALTER USER "u" VALID UNTIL 'infinity'`],
    ],
    [
      "a table name may include its schema",
      { db: "d", priv: "s.t:select/x:" },
      [{ role }, { rights: [] }],
      ['GRANT SELECT ON TABLE "s"."t" TO "u"'],
    ],
    [
      "a role with dependent objects is kept with fail_on_user: false",
      { state: "absent", fail_on_user: false },
      [{ role, is_needed: true }],
      [],
    ],
    [
      "dropping a role with dependent objects is attempted after its privileges are revoked",
      { state: "absent", fail_on_user: false, db: "d", priv: "CONNECT" },
      [{ role, is_needed: true }, { rights: ["CONNECT"] }],
      ['REVOKE CONNECT ON DATABASE "d" FROM "u"', 'DROP USER IF EXISTS "u"'],
    ],
  ])("%s", async (_, args, answer, wanted) => {
    expect(await queries(args, ...answer)).toEqual(wanted);
  });

  test("fails on a missing group with state present, but not with state absent", async () => {
    const failure = async (state: string) =>
      (await summarizeModule("postgresql_user", { name: "u", groups: "g", state }, rows({ role }))).fail;
    expect([await failure("present"), await failure("absent")]).toEqual(['there is no role "g"', undefined]);
  });

  test.each([
    [true, [0]],
    [false, [0, 3]],
  ])(
    "a rejected DROP is tolerated only without fail_on_user (fail_on_user: %s, accepted exit codes: %j)",
    async (fail_on_user, okCodes) => {
      const { plan } = await planModule(
        "postgresql_user",
        { name: "u", state: "absent", fail_on_user },
        rows({ role }),
      );
      expect(plan.steps).toMatchObject([{ okCodes }]);
    },
  );

  test("treats PUBLIC as the pseudo-role with OID 0, which accepts no flags", async () => {
    const asked = async (name: string) =>
      JSON.stringify((await planModule("postgresql_user", { name }, rows({}))).questions);
    expect(await asked("PUBLIC")).toContain("m.member = 0)");
    expect(await asked("u")).toContain("m.member = (SELECT oid");
    expect(await acceptsArgs("postgresql_user", { name: "PUBLIC", role_attr_flags: "LOGIN" })).toBe(false);
  });
});

describe("postgresql_db", () => {
  test.each([
    [129_999, ["SELECT pg_terminate_backend", "DROP DATABASE"]],
    [130_000, ["DROP DATABASE"]],
  ])("a forced drop on server version %i runs statements that start with %j", async (version, beginnings) => {
    const { result } = await summarizeModule(
      "postgresql_db",
      { name: "d", state: "absent", force: true },
      rows({ current: {}, version }),
    );
    expect(result?.executed_commands).toEqual(beginnings.map((words) => expect.stringMatching(`^${words}`)));
  });

  test.each<[JsonObject, string | undefined, number]>([
    [{ current: {} }, undefined, 1],
    [{ has_other: true }, undefined, 0],
    [{ current: {}, has_other: true }, "cannot rename: both databases d and e exist", 0],
    [{}, "cannot rename: neither database d nor e exists", 0],
  ])(
    "a rename fails if both databases or neither exists (server state: %j, error: %s)",
    async (row, fail, steps) => {
      const outcome = await summarizeModule(
        "postgresql_db",
        { name: "d", state: "rename", target: "e" },
        rows(row),
      );
      expect([outcome.fail, outcome.steps.length]).toEqual([fail, steps]);
    },
  );

  test("check mode registers no executed commands", async () => {
    const { result } = await summarizeModule("postgresql_db", { name: "d" }, rows({}), { check: true });
    expect(result?.executed_commands).toEqual([]);
  });

  test.each([
    ["dump", "/d.sql.gz", "dump d into /d.sql.gz", "pg_dump -w"],
    ["dump", "/d.dir", "dump d into /d.dir", "pg_dump -w"],
    ["restore", "/d.sql", "restore d from /d.sql", "psql -w"],
    ["restore", "/d.dir", "restore d from /d.dir", "pg_restore -w"],
  ])(
    "state %s with the target %s runs pg_dump, psql or pg_restore, as the state and file type require",
    async (state, target, why, program) => {
      const { plan } = await planModule(
        "postgresql_db",
        { name: "d", state, target },
        { [`path ${target}`]: {} },
      );
      expect(plan.steps).toMatchObject([
        {
          why,
          argv: expect.arrayContaining([expect.stringContaining(`client() { PATH=$_T$PATH ${program} `)]),
        },
      ]);
    },
  );
});

test.each<JsonObject>([
  { configuration: { a: "1; COPY" }, quote_configuration_values: false, trust_input: false },
  { configuration: { a: "\0" } },
  { connect_params: { sslpassword: "a\nhost=b" } },
])("postgresql_user rejects %j", async (args) => {
  expect(await acceptsArgs("postgresql_user", { name: "u", ...args })).toBe(false);
});
