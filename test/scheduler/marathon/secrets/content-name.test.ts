import { expect, test } from "vitest";
import {
  contentNameOf,
  groupOfContentName,
  maxContentGroupChars,
} from "../../../../src/scheduler/marathon/secrets/content-name.ts";
import { isSecretName, mayUseSecret } from "../../../../src/scheduler/marathon/secrets/secret-name.ts";

const nameOf = ({ key = 0, group = "/shop", label = "PW", value = "hunter2" }): string =>
  contentNameOf({ id: "", line: "", bytes: Buffer.alloc(32, key) }, group, {
    label,
    value: Buffer.from(value),
  });

test("an uploaded secret's generated name is stable across Provision releases, so that an upgrade restarts no app", () => {
  expect(nameOf({})).toMatchInlineSnapshot(`"shop/auto/PW-e1205385fdedc18aa472f305c94d90c0"`);
});

test("the hash in an uploaded secret's name depends on the encryption key, the group, the secret's label and its value", () => {
  const changes = [{}, { key: 1 }, { group: "/blog" }, { label: "PWh", value: "unter2" }, { value: "" }];
  expect(new Set(changes.map((change) => nameOf(change).slice(-32))).size).toBe(changes.length);
});

test.each([
  ["/", "PW"],
  ["/a/auto", "../conf/nginx é.conf"],
  ["/".padEnd(maxContentGroupChars, "g"), "-".repeat(300)],
])(
  "an uploaded secret gets a valid name within its group, whatever the length or characters of its label (%#)",
  (group, label) => {
    const name = nameOf({ group, label });
    expect([isSecretName(name), groupOfContentName(name)]).toEqual([true, group]);
  },
);

test("a user of the subgroup /shop/auto cannot use the uploaded secret values of /shop", () => {
  const mayUse = (group: string) =>
    mayUseSecret({ name: "u", rights: "deploy", groups: [group] }, nameOf({}));
  expect(["/shop", "/shop/auto"].map(mayUse)).toEqual([true, false]);
});
