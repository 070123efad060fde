/** The shell wrappers around docker and the database clients, tested with fake programs that record their arguments. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { containerArgs } from "../../../../src/provisioning/modules/docker/docker-container-args.ts";
import {
  planContainerRunState,
  removeContainerSteps,
  waitUntilHealthyStep,
} from "../../../../src/provisioning/modules/docker/docker-container-steps.ts";
import { dockerQuery, engineRequestStep } from "../../../../src/provisioning/modules/docker/docker-engine.ts";
import {
  mysqlQuery,
  mysqlStatementsStep,
  mysqlStep,
} from "../../../../src/provisioning/modules/mysql/mysql-login.ts";
import { readDumpSh, writeDumpSh } from "../../../../src/provisioning/modules/parts/dump-file.ts";
import {
  postgresqlQuery,
  postgresqlStep,
  raceTolerantSqlSh,
} from "../../../../src/provisioning/modules/postgresql/postgresql-login.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";
import { fakeTreeHost, silentSuccess, successWithOutput } from "./fake-tree-host.ts";
import { context } from "./fixtures.ts";

describe("docker", () => {
  const web = (more: JsonObject = {}) => containerArgs.parse({ name: "web", ...more });
  const inspect = "docker|container|inspect|--|web";

  test("the script that inspects Docker objects exits with 127 if docker is not installed", () => {
    const t = fakeTreeHost();
    t.only("");
    expect(t.ask(dockerQuery(web(), "ps"))).toEqual({ ...silentSuccess, code: 127 });
    t.standIn("bin/docker", 'echo "$*"');
    expect(t.ask(dockerQuery(web(), "ps", "-a"))).toEqual(successWithOutput("ps -a"));
  });

  test.each([
    ["201 Created", '{"Id":"1"}', successWithOutput('{"Id":"1"}')],
    ["409 Conflict", '{"message":"\\"web\\" is taken"}', { code: 1, stdout: "", stderr: '"web" is taken\n' }],
  ])("the Engine's %s response is reported without its headers", (status, body, wanted) => {
    const request =
      'POST /make HTTP/1.0\r\nHost: docker\r\nContent-Type: application/json\r\nContent-Length: 10\r\n\r\n{"a":"é"}';
    const t = fakeTreeHost({ docker: `head -c ${Buffer.byteLength(request)} >got; cat answer` });
    t.put("answer", `HTTP/1.0 ${status}\r\nServer: x\r\n\r\n${body}\n`);
    expect(t.act(engineRequestStep(web(), "", "/make", { a: "é" }))).toEqual(wanted);
    expect([t.read("got"), t.calls(), t.tree("tmp")]).toEqual([request, ["docker|system|dial-stdio"], {}]);
  });

  test.each([
    ["echo No such container; exit 1", 0, "", [inspect]],
    ["echo removal is already in progress; exit 1", 0, "", [inspect]],
    ["echo busy >&2; exit 1", 1, "busy\n", []],
    ["", 1, "the container is still being removed\n", [inspect, "sleep|1", inspect, "sleep|1", inspect]],
  ])("if the fake docker runs `%s`, removing a container exits with %i", (docker, code, stderr, calls) => {
    const t = fakeTreeHost({ docker, sleep: "" });
    expect(
      t.act(removeContainerSteps(web({ removal_wait_timeout: 1.2, keep_volumes: false }), {})[0]),
    ).toEqual({
      code,
      stdout: "",
      stderr,
    });
    expect(t.calls()).toEqual(["docker|rm|--force|--volumes|--|web", ...calls]);
  });

  test.each([
    [false, []],
    [true, ["docker|rm|--force|--|web", inspect]],
  ])("a foreground run returns the container's output and exit code (cleanup: %s)", (cleanup, calls) => {
    const t = fakeTreeHost({ docker: "case $1 in start) echo said; exit 3;; container) exit 1;; esac" });
    expect(t.act(planContainerRunState(web({ detach: false, cleanup }), undefined).steps[0])).toEqual({
      code: 3,
      stdout: "said\n",
      stderr: "",
    });
    expect(t.calls()).toEqual(["docker|start|--attach|--|web", ...calls]);
  });

  test.each([
    ["echo healthy", 2, 0, "", 0],
    ["echo starting", 1.2, 1, "the container is still starting\n", 2],
    ["[ -e slept ] && echo healthy || echo starting", 0, 0, "", 1],
    ["", 2, 0, "", 0],
    ["exit 4", 2, 4, "", 0],
  ])(
    "if the fake docker runs `%s`, waiting up to %d s for a healthy container exits with %i",
    (docker, healthy_wait_timeout, code, stderr, pauses) => {
      const t = fakeTreeHost({ docker, sleep: ": >slept" });
      expect(t.act(waitUntilHealthyStep(web({ healthy_wait_timeout })))).toEqual({
        code,
        stdout: "",
        stderr,
      });
      const asked =
        "docker|container|inspect|--format|{{if .State.Health}}{{.State.Health.Status}}{{end}}|--|web";
      expect(t.calls()).toEqual([asked, ...Array.from({ length: pauses }, () => ["sleep|1", asked]).flat()]);
    },
  );
});

describe("MySQL", () => {
  const login = {
    login_host: "localhost",
    login_port: 3306,
    config_file: "my cnf",
    connect_timeout: 30,
    check_implicit_admin: false,
  };
  const question = mysqlQuery({ sql: "ONE;", more: "TWO;" }, login, context);
  const batch = "--batch --binary-mode --local-infile=0 --default-character-set=utf8mb4";

  test("the script that reads the server's state reports the first working login and then runs its SQL queries in order", () => {
    const t = fakeTreeHost({
      mysql: "exit 1",
      mariadb: `grep -q tcp "\${1#*=}" || exit 1; shift; echo "$(tail -n 1) <$*>"`,
    });
    expect(t.ask(question)).toEqual(
      successWithOutput("login 1", `ONE; <${batch}>`, "", `TWO; <${batch} -N --raw> <${batch} -N>`),
    );
    expect(t.tree("tmp")).toEqual({});
  });

  test.each([
    [{}, 7, ""],
    [{ mysql: "echo denied >&2; exit 1" }, 8, "denied\ndenied\n"],
    [{ mysql: "grep -q 'DO 0'" }, 9, ""],
    [{ mysql: 'case "$*" in *--raw) echo lost >&2; exit 1;; esac' }, 9, "lost\n"],
  ])(
    "a query's exit code distinguishes a missing client, a failed login and failed SQL (fake clients: %j, exit code: %i)",
    (clients, code, stderr) => {
      const t = fakeTreeHost(clients);
      t.only("mktemp rm cat grep sed tr stat id");
      expect(t.ask(question)).toMatchObject({ code, stderr });
    },
  );

  test("Provision's own SQL statements use only the connection and login options from option files; an import uses every option", () => {
    const usual = "--socket=/s --table --skip-ssl --force --user=x";
    const t = fakeTreeHost({
      mariadb: `case $1 in --print-defaults) echo "${usual}";; *) cat "\${1#*=}";; esac`,
    });
    const own = [
      "[client]",
      " user = a\r",
      'password=A"b#1',
      "password=c # old",
      "password='d#'",
      "database=x",
    ];
    t.put("my cnf", [...own, "[mysql]", "table", "user=reader", "[client-server]", "port=1", ""].join("\n"));
    const session = { login: "host=h", files: ["", t.at("my cnf")], lines: [] };
    const heeded = ["user = a", 'password="A\\"b#1"', "password=c # old", "password='d#'", "port=1"];
    expect(t.act(mysqlStatementsStep("", [], session))).toEqual(
      successWithOutput("[client]", "socket=/s", "skip-ssl", "", ...heeded, "", "[client]", "host=h"),
    );
    expect(t.act(mysqlStep("", { sh: "client mariadb" }, session)).stdout).toContain("[mysql]\ntable\n");
  });

  test("the client reads defaults, config_file and the login in that order from a private file, with HOME=/", () => {
    const t = fakeTreeHost({ mariadb: `echo "\${1%%=*} $HOME $(stat -c %a "\${1#*=}")"; cat "\${1#*=}" -` });
    t.put("my cnf", "[client]\nuser=b");
    const session = { login: ' password="a\\\\b"\nport=2', files: ["port=1", t.at("my cnf")], lines: [] };
    expect(t.act(mysqlStatementsStep("", ["A", "B"], session))).toEqual(
      successWithOutput(
        "--defaults-file / 600",
        "[client]",
        "port=1",
        "user=b",
        "",
        "[client]",
        ' password="a\\\\b"',
        "port=2",
        "SET SESSION sql_mode = '';",
        "A;",
        "B;",
      ),
    );
    const step = mysqlStep(
      "",
      { sh: 'echo "$#$1"', words: ["a b"], cwd: "/srv" },
      { ...session, files: ["", "none"] },
    );
    expect([t.act(step), step, t.tree("tmp")]).toEqual([
      successWithOutput("1a b"),
      expect.objectContaining({ cwd: "/srv" }),
      {},
    ]);
  });
});

describe("PostgreSQL", () => {
  const path = "SET search_path = pg_catalog, pg_temp;";
  const psql = `echo "$PGHOST,$PGPORT,$PGUSER,$PGPASSWORD,$PGCLIENTENCODING"; cat \${PGPASSFILE:+"$PGPASSFILE"} -`;
  const login = {
    login_host: "db",
    port: 5433,
    login_user: "ann",
    login_password: " a:b\\c:",
    ssl_mode: "require",
    session_role: "boss",
    connect_params: { options: "it's\\", gone: null },
  };

  test("both reads and changes pass the server to psql in the environment, and the password in a temporary file", () => {
    const t = fakeTreeHost({ psql });
    t.env.PGPASSWORD = "other";
    const wanted = successWithOutput(
      "db,5433,ann,,UTF8",
      "*:*:*:*: a\\:b\\\\c\\:",
      path,
      'SET ROLE "boss";',
      "A;",
    );
    expect(t.ask(postgresqlQuery("A;", login, "shop"))).toEqual(wanted);
    expect(t.act(postgresqlStep("", { sh: "sql", statements: ["A"] }, login, "shop"))).toEqual(wanted);
    const call = "psql|-XqAtw|-v|ON_ERROR_STOP=1|-d|dbname='shop' sslmode='require' options='it\\'s\\\\'";
    expect([t.calls(), t.tree("tmp")]).toEqual([[call, call], {}]);
  });

  test("a key's passphrase is passed in a service file", () => {
    const t = fakeTreeHost({ psql: 'cat "$PGSERVICEFILE" -' });
    const withKey = { ssl_mode: "require", connect_params: { sslpassword: " it's" } };
    const wanted = successWithOutput("[provision]", "sslpassword= it's", path, "A;");
    expect(t.act(postgresqlStep("", { sh: "sql", statements: ["A"] }, withKey, undefined))).toEqual(wanted);
    expect(t.ask(postgresqlQuery("A;", withKey, undefined))).toEqual(wanted);
    const call = "psql|-XqAtw|-v|ON_ERROR_STOP=1|-d|sslmode='require' service=provision";
    expect([t.calls(), t.tree("tmp")]).toEqual([[call, call], {}]);
  });

  test("omitted settings come from the environment, and a missing psql gives exit code 7", () => {
    const t = fakeTreeHost();
    t.only("cat");
    const question = postgresqlQuery("A;", { ssl_mode: "prefer", ca_cert: "" }, undefined);
    expect(t.ask(question)).toEqual({ ...silentSuccess, code: 7 });
    t.standIn("bin/psql", psql);
    expect(t.ask(question)).toEqual(successWithOutput(",,postgres,,UTF8", path, "A;"));
    Object.assign(t.env, { PGHOST: "h", PGPORT: "1", PGUSER: "u", PGPASSWORD: "p" });
    expect([t.ask(question), t.calls()[0]]).toEqual([
      successWithOutput("h,1,u,p,UTF8", path, "A;"),
      "psql|-XqAtw|-v|ON_ERROR_STOP=1|-d|sslmode='prefer'",
    ]);
  });

  test.each([
    ["SELECT 1", 0],
    ["SELECT 0", 3],
  ])(
    "a failed statement is ignored if another host has already reached the wanted state (check: %s, exit code: %i)",
    (check, code) => {
      const t = fakeTreeHost({
        psql: 'read -r path; read -r verb what; [ "$verb" = SELECT ] || exit 3; echo "$what"',
      });
      expect(
        t.act(
          postgresqlStep(
            "",
            { sh: raceTolerantSqlSh, words: [check], statements: ["MAKE"] },
            { ssl_mode: "prefer" },
            "a",
          ),
        ).code,
      ).toBe(code);
    },
  );
});

describe("a database dump", () => {
  const write = (target: string) => ({
    sh: `own=$T/own; dump() { printf %s "$1"; }\n${writeDumpSh}`,
    args: [target, "cat", "new"],
  });

  test("replaces its target file atomically and keeps the file's mode", () => {
    const t = fakeTreeHost();
    t.sh("mkdir d; printf old >'d/a b'; chmod 640 'd/a b'; ln 'd/a b' d/twin; touch own");
    expect([t.ask(write("d/a b")), t.ask(write("d/fresh")), t.ask(write("/dev/null"))]).toEqual([
      silentSuccess,
      silentSuccess,
      silentSuccess,
    ]);
    expect(t.tree("d")).toEqual({ "a b": "640 new", twin: "640 old", fresh: expect.stringMatching(/ new$/) });
    expect(t.tree(".")).not.toHaveProperty("own");
    expect(t.ask(write("d")).stderr).toContain("d is a directory");
  });

  test("is decompressed on its way to the client", () => {
    const t = fakeTreeHost();
    t.sh("echo rows | gzip >'a b.gz'");
    expect(
      t.ask({ sh: `load() { echo "$1"; cat; }\n${readDumpSh}`, args: ["a b.gz", "gzip", "shop"] }),
    ).toEqual(successWithOutput("shop", "rows"));
  });

  test.skipIf(because(whyNotRoot))(
    "keeps the file's owner, and is never written to or read from another user's FIFO",
    () => {
      const t = fakeTreeHost();
      t.sh("mkdir d; mkdir -m 1777 open; touch d/a; mkfifo open/p; chown 12:34 d/a open/p");
      expect([t.ask(write("d/a")), t.owners("d")]).toEqual([silentSuccess, { a: "12:34" }]);
      for (const script of [write("open/p"), { sh: readDumpSh, args: ["open/p", "cat"] }])
        expect(t.ask(script).stderr).toContain("open/p is not a regular file and is owned by another user");
    },
  );
});
