import { utimesSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { renderTemplateFile } from "../../../src/provisioning/vars/render.ts";
import { templateVariables } from "../../../src/provisioning/vars/template-variables.ts";
import { folderWith } from "../written-files.ts";
import { contextOf } from "./contexts.ts";

test("a percent sign in a template's name is no part of a date in ansible_managed", () => {
  const place = { given: "50%d.j2", path: import.meta.filename };
  const { ansible_managed } = templateVariables(place, { managed: "{file} of %Y" });
  expect(ansible_managed).toMatch(/^50%d\.j2 of \d{4}$/);
});

test("the times of a template are those of this place", () => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  vi.useFakeTimers({ now: 0, toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs());
  const path = join(folderWith({ t: "" }), "t");
  utimesSync(path, 3600, 3600);
  const variables = templateVariables({ given: "t", path }, { managed: "at %H" });
  const text = "{{ ansible_managed }} {{ template_mtime.hour }} {{ template_run_date.hour }}";
  expect(renderTemplateFile({ text, file: "t", language: "j2", variables }, contextOf({}))).toBe(
    "at 10 10 9",
  );
});
