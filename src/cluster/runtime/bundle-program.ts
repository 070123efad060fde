/**
 * Builds the command line's chunks, its entry points and the daemons' bundle. A clone keeps them in .cache, and an
 * installed package in the user's cache (installed-bundle.mjs).
 */
import { existsSync, statSync } from "node:fs";
import { mkdir, readdir, readFile, rename, rm, utimes, writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { packageRoot } from "../../base/package-root.ts";
import { buildConsole } from "../../console/build-console.ts";
import { containerInitScript } from "../../scheduler/mesos/agent/container-init-script.ts";
import { attachScript } from "../../scheduler/mesos/agent/docker/attach-script.ts";
import { logWriterScript } from "../../scheduler/mesos/agent/log-writer-script.ts";
import { schemaSources } from "../../scheduler/mesos/protobuf/schema-sources.ts";
import { bundleChunks, withZodNamespace } from "./bundle-chunks.ts";
import { daemonsFile } from "./daemons-file.ts";

/**
 * Embeds the built web console, so that nothing has to be built where the bundle runs. Inside a function, its strings
 * are not allocated before the first request.
 */
const builtConsole: Plugin = {
  name: "built console",
  setup: ({ onLoad }) =>
    onLoad({ filter: /\/src\/console\/console-files\.ts$/ }, async () => ({
      contents: `export const consoleFiles = async () => (${JSON.stringify(await buildConsole())});`,
    })),
};

/** Hosts receive the daemons as one file, so it must include the agent's scripts and the protobuf schema. */
const embeddedFiles: Plugin = {
  name: "embedded files",
  setup({ onLoad }) {
    onLoad({ filter: /\/src\/scheduler\/mesos\/protobuf\/schema-sources\.ts$/ }, () => ({
      contents: `export const schemaSources = () => ${JSON.stringify(schemaSources())};`,
    }));
    onLoad({ filter: /\/src\/scheduler\/mesos\/agent\/log-writer-script\.ts$/ }, () => ({
      contents: `export const logWriterScript = () => ${JSON.stringify(logWriterScript())};`,
    }));
    onLoad({ filter: /\/src\/scheduler\/mesos\/agent\/docker\/attach-script\.ts$/ }, () => ({
      contents: `export const attachScript = () => ${JSON.stringify(attachScript())};`,
    }));
    onLoad({ filter: /\/src\/scheduler\/mesos\/agent\/container-init-script\.ts$/ }, () => ({
      contents: `export const containerInitScript = () => ${JSON.stringify(containerInitScript())};`,
    }));
  },
};

const smallZod: Plugin = {
  name: "small zod",
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
      contents: withZodNamespace(await readFile(path, "utf8")),
      loader: "ts",
    })),
};

/** CommonJS packages expect a `require`, which an ES module lacks. */
const requireBanner =
  'import { createRequire as provisionCreateRequire } from "node:module"; const require = provisionCreateRequire(import.meta.url);';

/** Hard-codes the package root, because a bundle outside the package cannot find roles/ from its own location. */
const absoluteRoot: Plugin = {
  name: "absolute root",
  setup: ({ onLoad }) =>
    onLoad({ filter: /\/src\/base\/package-root\.ts$/ }, () => ({
      contents: `export const packageRoot = ${JSON.stringify(packageRoot)};`,
    })),
};

const common = {
  bundle: true,
  write: false,
  platform: "node",
  target: "node26",
  format: "esm",
  legalComments: "none",
  // Source paths in the output are relative to this directory, so that every clone produces the same bytes.
  absWorkingDir: packageRoot,
  banner: { js: requireBanner },
  // esbuild ignores tsconfig.json below node_modules. Ignoring it everywhere gives every installation the same bytes.
  tsconfigRaw: {},
  logLevel: "silent",
  plugins: [builtConsole],
} as const satisfies BuildOptions;

/**
 * Builds the bundle in `outdir`. Writes main.mjs last, and sets its modification time to the start of the build, so
 * that a source file saved during the build triggers another one.
 */
export async function bundleProgram(outdir: string): Promise<void> {
  const startedAt = new Date();
  const isInPackage = outdir.startsWith(join(packageRoot, "/"));
  const manifest = join(packageRoot, "package.json");
  // A relative URL keeps working when the clone is moved.
  const base = JSON.stringify(isInPackage ? relative(outdir, manifest) : pathToFileURL(manifest).href);
  const plugins = isInPackage ? common.plugins : [...common.plugins, absoluteRoot];
  const { entry, scripts } = await bundleChunks({ ...common, plugins });
  const load = `loadChunks({ directory: import.meta.dirname, entry: "${entry}", base: new URL(${base}, import.meta.url).href })`;
  const files = {
    [daemonsFile]: await bundleDaemons(),
    "library.mjs": await bundleEntry(`export const { rehearse } = await ${load}.library();`),
    "main.mjs": await bundleEntry(`await ${load}.main();`),
  };
  await mkdir(outdir, { recursive: true });
  for (const [name, script] of scripts)
    if (!existsSync(join(outdir, name))) await writeAtomically(join(outdir, name), script, startedAt);
  for (const [name, contents] of Object.entries(files))
    await writeAtomically(join(outdir, name), contents, startedAt);
  await removeOldFiles(outdir, new Set(scripts.keys()), startedAt);
}

async function bundleEntry(statement: string): Promise<string> {
  const contents = `import { loadChunks } from "./src/cluster/runtime/load-chunks.ts"; ${statement}`;
  const [file] = (await build({ ...common, banner: {}, stdin: { contents, resolveDir: packageRoot } }))
    .outputFiles;
  if (file === undefined) throw new Error("esbuild produced no entry point");
  return file.text;
}

export async function bundleDaemons(): Promise<Uint8Array> {
  const result = await build({
    ...common,
    entryPoints: [join(packageRoot, "src/cluster/runtime/daemon-main.ts")],
    plugins: [...common.plugins, embeddedFiles, smallZod],
    metafile: true,
  });
  const [file] = result.outputFiles;
  if (file === undefined) throw new Error("esbuild gave no bundle of the daemons");
  return Buffer.from(escapeNonAscii(withUniformPaths(file.text, Object.keys(result.metafile.inputs))));
}

/** One such character, in a comment or a regular expression, makes V8 keep the whole text with two bytes each. */
const escapeNonAscii = (code: string): string =>
  code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * Makes the dependency paths in the bundle the same for every installation. esbuild labels each module with its path,
 * which depends on where npm put it. The bundle's hash is the runtime version, so two installations of one release
 * would otherwise keep restarting the cluster's daemons.
 */
function withUniformPaths(bundle: string, inputs: readonly string[]): string {
  let text = bundle;
  for (const input of inputs.filter((path) => !path.startsWith("src/"))) {
    const uniform = join(packageRoot, input).replace(/^.*\/(?=node_modules\/)/, "");
    if (uniform !== input)
      text = text.replaceAll(`// ${input}\n`, `// ${uniform}\n`).replaceAll(`"${input}"`, `"${uniform}"`);
  }
  return text;
}

async function writeAtomically(path: string, contents: string | Uint8Array, date: Date): Promise<void> {
  const part = `${path}.${process.pid}`;
  await writeFile(part, contents, { flush: true });
  await utimes(part, date, date);
  await rename(part, path);
}

/**
 * How long unused files are kept. A running process may still load the chunks of an older bundle, and a concurrent
 * build needs its temporary files.
 */
const oldFileLifeMs = 24 * 3_600_000;

async function removeOldFiles(outdir: string, used: ReadonlySet<string>, now: Date): Promise<void> {
  for (const name of await readdir(outdir)) {
    const path = join(outdir, name);
    // A concurrent build may have renamed or removed the file.
    const found = used.has(name) ? undefined : statSync(path, { throwIfNoEntry: false });
    if (found !== undefined && now.getTime() - found.mtimeMs > oldFileLifeMs) await rm(path, { force: true });
  }
}
