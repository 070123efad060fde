import { expect, test } from "vitest";
import { planLines } from "../../../../src/cluster/operations/apps/plan-text.ts";
import { redactedChanges } from "../../../../src/scheduler/marathon/core/changes/redact-plan.ts";

test("each changed value gets one line, and passwords are hidden", () => {
  const values = [
    { field: "env.MODE", before: "fast", after: "slow" },
    { field: "env.DB_PASSWORD", before: "sesame", after: "other" },
    { field: "labels.a", after: "1" },
    { field: "cmd", before: "a\nb", after: undefined },
  ];
  expect(planLines([{ app: "/www", effect: "2 instances will restart because of env", values }])).toEqual([
    "/www: 2 instances will restart because of env",
    "  env.MODE: fast → slow",
    "  env.DB_PASSWORD: (hidden) → (hidden)",
    "  labels.a: (none) → 1",
    '  cmd: "a\\nb" → (none)',
  ]);
});

test.each([
  ["env.DATABASE_URL", "postgres://shop:sesame@db.internal:5432/shop", "(hidden)"],
  ["env.AWS_SECRET_ACCESS_KEY", "sesame", "(hidden)"],
  ["env.MYSQL_PWD", "sesame", "(hidden)"],
  ["env.SLACK", "https://hooks.example.com/services/T024/x8Kq2LmZp0", "(hidden)"],
  ["env.STRIPE", "sk_live_aBcDeFgHiJkL", "(hidden)"],
  ["env.OPTS", "-Ddb.pwd=sesame", "(hidden)"],
  ["labels.HAPROXY_0_AUTH", "realm:ann:hash", "(hidden)"],
  ["container.docker.parameters[0].value", "SENTRY_DSN=sesame", "(hidden)"],
  ["fetch[0].uri", "http://ci:sesame@files/app.tgz", "http://…@files/app.tgz"],
  ["env.UPSTREAM", "http://db-1.internal:5432/shop", "http://db-1.internal:5432/shop"],
  ["cmd", "redis-server --requirepass sesame", "(hidden)"],
  ["cmd", "serve --token \\\n  'sesame'", "(hidden)"],
  ["cmd", "echo 'password: sesame' > conf", "(hidden)"],
  ["cmd", "curl -u ann:sesame localhost", "(hidden)"],
  ["healthChecks[0].command.value", "mysqladmin ping -psesame", "(hidden)"],
  ["healthChecks[0].command.value", "redis-cli -a sesame ping", "(hidden)"],
  ["args", ["serve", "--password", "sesame"], "(hidden)"],
  ["cmd", 'serve --no-auth --password "$PW" -p 80', 'serve --no-auth --password "$PW" -p 80'],
  ["env.RELEASE", "v1.22.3", "v1.22.3"],
  ["container.docker.image", "shop:4f2c91ab77", "shop:4f2c91ab77"],
  ["container.docker.parameters[0].key", "ulimit", "ulimit"],
])(
  "a plan hides values that look like secrets (field: %s; value: %s; shown as: %s)",
  (field, after, shown) => {
    expect(planLines([{ app: "/a", effect: "new, 1", values: [{ field, after }] }])[1]).toBe(
      `  ${field}: ${shown}`,
    );
  },
);

test("a plan hides the argument after a flag such as --token, and any field that contains a secret variable's value", () => {
  const env = { DB_PASSWORD: 'op"en', AUTH: "true", TOKENS: "1" };
  const app = (n: number) => ({
    env,
    args: ["--token", `t${n}`, `${n}`],
    cmd: `login op"en ${n}`,
    user: `true${n}`,
  });
  expect(redactedChanges(app(1), { ...app(2), constraints: [["a", "LIKE", 'op"en']] })).toEqual([
    { field: "args[1]", before: "(hidden)", after: "(hidden)" },
    { field: "args[2]", before: "1", after: "2" },
    { field: "cmd", before: "(hidden)", after: "(hidden)" },
    { field: "user", before: "true1", after: "true2" },
    { field: "constraints", after: "(hidden)" },
  ]);
});

test.each([
  ["", '""'],
  [" a", '" a"'],
  ["a ", '"a "'],
  ["a", "a"],
  [null, "null"],
  [false, "false"],
  [0, "0"],
  [["a", 1], '["a",1]'],
])("the value %j is printed as %s, whether old or new", (value, text) => {
  const values = [
    { field: "user", before: value, after: "b" },
    { field: "user", before: "b", after: value },
  ];
  expect(planLines([{ app: "/a", effect: "renew, 1", values }]).slice(1)).toEqual([
    `  user: ${text} → b`,
    `  user: b → ${text}`,
  ]);
});

test("a value is truncated after 120 characters", () => {
  const cmd = `run ${"a ".repeat(57)}ok`;
  const values = [cmd, `${cmd}!`].map((after) => ({ field: "cmd", after }));
  expect(planLines([{ app: "/a", effect: "new, 1 instance", values }]).slice(1)).toEqual([
    `  cmd: ${cmd}`,
    `  cmd: ${cmd}…`,
  ]);
});
