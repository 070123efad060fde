import { expect, test } from "vitest";
import { previewIdOf } from "../../../../src/cli/commands/apps/preview-name.ts";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { capturedIo } from "../../../support/captured-io.ts";

test.each(["shop-eu/pr-1", "shop_eu/pr-1", "/previews/shop-eu/pr-1"])("%s names a preview", (word) => {
  expect(previewIdOf(word)).toBe("/previews/shop-eu/pr-1");
});

test.each([
  ["deploy compose.yml --preview feature/Login", 'invalid preview name "feature/Login"'],
  ["deploy compose.yml --data-from /shop", "add --preview NAME"],
  ["preview", "needs an action"],
  ["preview delete shop/a", 'unknown preview action "delete"'],
  ["preview rm", "needs PROJECT/NAME"],
  ["preview rm /shop", "does not name a preview"],
  ["preview rm shop/..", "does not name a preview"],
  ["preview rm shop/a --json", "--json applies only to app preview list"],
])("app %s is rejected before it connects", async (words, text) => {
  const io = capturedIo({ env: {} });
  expect(await runCommandLine(["app", ...words.split(" ")], io)).toBe(1);
  expect(io.errors()).toContain(text);
});
