import { expect, test } from "vitest";
import { templateVariables } from "../../../src/provisioning/vars/template-variables.ts";

test("a percent sign in a template's name is no part of a date in ansible_managed", () => {
  const place = { given: "50%d.j2", path: import.meta.filename };
  const { ansible_managed } = templateVariables(place, { managed: "{file} of %Y" });
  expect(ansible_managed).toMatch(/^50%d\.j2 of \d{4}$/);
});
