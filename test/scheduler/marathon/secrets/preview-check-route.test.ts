import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { previewCheckRoute } from "../../../../src/scheduler/marathon/secrets/preview-check-route.ts";
import { noVariables } from "../../../../src/scheduler/project-variables.ts";
import { ProjectWorld, service } from "../support/project-world.ts";

const nameOf = (label: string) => `shop/auto/${label}-${"1".repeat(32)}`;
const long = "sk_live_4eC39HqLyjWDarjtT1";
const values = {
  "": {
    STRIPE: long,
    SMTP_PASSWORD: "sesame",
    DB_URL: "mysql://shop:hunter2@sql.example.com/shop",
    LOG_LEVEL: "info",
  },
};
const stored = {
  [nameOf("variables")]: JSON.stringify({ ...noVariables, values }),
  [nameOf("token")]: "from-a-file\n",
  [nameOf("ini")]: "cipher = AES128GCMSHA256\npassword = from-a-config\n",
  [nameOf("upload")]: gzipSync("API_KEY=from-an-upload\0\0"),
  "shop/named": "external-1",
};
const ci = { name: "ci", rights: "deploy", groups: ["/previews/shop"] };

async function checker(now = () => 0) {
  const world = new ProjectWorld();
  await world.deploy([service("web", [])], `project=shop&variables=${nameOf("variables")}`);
  const app = world.state.apps.get("/shop/web");
  const web = {
    ...app,
    labels: { ...app.labels, HAPROXY_0_VHOST: "shop.test" },
    env: { ADMIN_TOKEN: "written-out", MAIL_KEY: { secret: "named" } },
    secrets: {
      named: { source: "shop/named" },
      ...Object.fromEntries(["token", "ini", "upload"].map((one) => [one, { source: nameOf(one) }])),
    },
    container: {
      ...app.container,
      volumes: [
        { containerPath: "/run/secrets/token", secret: "token" },
        { containerPath: "/app.ini", secret: "ini" },
        { containerPath: "/app/.env", secret: "upload", unpack: "file" },
      ],
    },
  };
  const state = () => ({ ...world.state, apps: new Map([[web.id, web]]) });
  const { handle } = previewCheckRoute(
    { state, secrets: () => ({ read: (name) => Buffer.from(stored[name]) }) },
    now,
  );
  return async (texts: object[], user: object = ci) => {
    const text = async () => JSON.stringify({ texts, unset: ["STRIPE", "OPTIONAL"] });
    const { body } = await handle({ params: { id: "shop" }, user, text });
    return body.json;
  };
}

test.each([
  ["ANY", `-k${long}x`, true],
  ["big.js", `${" ".repeat(9_000)}${long}`, true],
  ["MAIL_PASS", "sesame", true],
  ["ANY", "smtp://u:sesame@mail.test", true],
  ["ANY", "user hunter2", true],
  ["ANY", "Bearer written-out", true],
  ["ANY", "external-1", true],
  ["secret", "from-a-file\n", true],
  ["app.ini", "password = from-a-config", true],
  ["./.env", "API_KEY=from-an-upload", true],
  ["app.ini", "cipher = AES128GCMSHA256", false],
  ["GREETING", "open sesame", false],
  ["LOG_LEVEL", "info", false],
  ["STRIPE", long.slice(0, -1), false],
])("%s with text %# has a secret of production, or not", async (name, text, hasSecret) => {
  const { matches } = await (await checker())([{ name, text }]);
  expect(matches[0].length > 0).toBe(hasSecret);
});

test("the result has production's host names and no value, and needs the right to deploy its previews", async () => {
  const check = await checker();
  const result = await check([{ name: "A", text: long }]);
  expect(result).toMatchObject({ hosts: ["shop.test"], lacking: ["STRIPE"] });
  expect(JSON.stringify(result)).not.toMatch(/sk_live|sesame|hunter2|SMTP/);
  for (const user of [
    { ...ci, rights: "read" },
    { ...ci, groups: ["/previews/blog"] },
  ])
    await expect(check([], user)).rejects.toThrow('needs the "deploy" right on /previews/shop');
});

test("a short secret is compared with a limited number of values per day", async () => {
  let now = 0;
  const check = await checker(() => now);
  const many = Array.from({ length: 5_000 }, (_, index) => ({ name: "A", text: `value-${index}` }));
  const next = [{ name: "A", text: "hunter2" }];
  await check(many);
  await check(many);
  await expect(check(next)).rejects.toThrow("5000 different values");
  expect((await check([{ name: "A", text: `${values[""].DB_URL}${" ".repeat(9_000)}` }])).matches).toEqual([
    [],
  ]);
  expect((await check(next, { ...ci, groups: ["/"] })).matches[0]).toHaveLength(1);
  now += 86_400_000;
  expect((await check(next)).matches[0]).toHaveLength(1);
});
