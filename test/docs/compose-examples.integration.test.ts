/** Translates the manual's Compose examples with the real Docker Compose. No cluster or Docker daemon is involved. */
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { composeEnv, temporaryProject, whyNoCompose } from "../support/compose.ts";
import { type CodeBlock, codeBlocks, pages } from "../support/markdown.ts";
import { runInProcess } from "../support/run-in-process.ts";
import { because } from "../support/skip-reasons.ts";

const blocks = pages
  .filter((page) => page === "README.md" || page.startsWith("docs/"))
  .flatMap(codeBlocks)
  .filter(({ language }) => language === "yaml");

const isProject = ({ text }: CodeBlock) => /^services:/m.test(text);
const isServiceFragment = ({ text }: CodeBlock) => /^(?:x-provision|deploy):/.test(text);

/** Returns the example's Compose files, in the order of the command line. */
function filesOf(block: CodeBlock): Record<string, string> {
  const { page, file = "compose.yml", text } = block;
  if (!isProject(block))
    return { [file]: stringify({ services: { web: { image: "web:1", ports: ["8000"], ...parse(text) } } }) };
  if (file === "compose.yml") return { [file]: text };
  const base = blocks.find((other) => other.page === page && other.file === "compose.yml");
  return { "compose.yml": base?.text ?? expect.fail(`${page} has no compose.yml to override`), [file]: text };
}

async function convert(files: Record<string, string>) {
  const directory = temporaryProject({
    ".env": "POSTGRES_PASSWORD=first-example\nDB_PASSWORD=second-example\n",
    "key.pem": "example",
    Dockerfile: "FROM scratch\n",
    ...files,
  });
  const argv = ["app", "convert", ...Object.keys(files)];
  const { code, errors } = await runInProcess(directory, argv, { ...composeEnv, HOME: directory });
  return { code, errors };
}

/** By page: the keys that its example uses on purpose, although they get a warning. */
const intendedWarnings: Record<string, string[]> = {
  "docs/operations/users.md": ["services.scheduler.network_mode", "services.scheduler.volumes"],
};

const withCompose = test.skipIf(because(whyNoCompose));

withCompose.each(
  blocks
    .filter((block) => isProject(block) || isServiceFragment(block))
    .map((block) => [`${block.page}:${block.line}`, block] as const),
)("the Compose example at %s is translated without errors or unintended warnings", async (_, block) => {
  const { code, errors } = await convert(filesOf(block));
  expect(code, errors).toBe(0);
  expect(errors.match(/(?<=^warning: )[^:\n]+/gm) ?? [], errors).toEqual(intendedWarnings[block.page] ?? []);
});

withCompose("the check detects an example with a misspelled setting", async () => {
  const text = "services:\n  web:\n    image: web:1\n    x-provision: {dedline: 5m}\n";
  expect(await convert({ "compose.yml": text })).toEqual({
    code: 1,
    errors: expect.stringContaining("use deadline"),
  });
});
