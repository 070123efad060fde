import { expect, test, vi } from "vitest";
import { differences, isSlow, meant, ours, topics } from "./in-roles.ts";

// As when Ansible's answers were recorded.
vi.stubEnv("TZ", "UTC");

test.each(topics)("expressions as roles have them give what Ansible gave: %s", (topic) => {
  expect(differences(topic, (template) => !isSlow(template))).toEqual([]);
});

test.each(meant)("on purpose, %s is %j: %s", (template, value) => {
  expect(ours(template)).toEqual(value === "an error" ? { error: expect.any(String) } : { value });
});
