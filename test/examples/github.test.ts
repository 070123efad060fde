/** The example workflow. test/check runs actionlint on it. */
import { expect, test } from "vitest";
import { workflowCommands } from "../support/github-workflow.ts";

const values = {
  "secrets.PROVISION_MARATHON_URL": "https://deploy.example.com",
  "secrets.PROVISION_PREVIEW_TOKEN": "previews.b",
  "github.event.pull_request.number": "7",
};

test("the main branch is deployed with only a URL and a token", () => {
  expect(workflowCommands("deploy", { ...values, "secrets.PROVISION_TOKEN": "ci.a" })).toEqual([
    {
      run: "provision app deploy compose.yml",
      env: { PROVISION_MARATHON_URL: "https://deploy.example.com", PROVISION_TOKEN: "ci.a" },
    },
  ]);
  expect(() => workflowCommands("deploy", values)).toThrow("needs a value for secrets.PROVISION_TOKEN");
});

test.each(["preview", "remove-preview"])(
  "the %s job uses neither production's token nor a branch name",
  (job) => {
    expect(workflowCommands(job, values)).toMatchObject([
      { run: expect.stringContaining("pr-$NUMBER"), env: { NUMBER: "7", PROVISION_TOKEN: "previews.b" } },
    ]);
  },
);
