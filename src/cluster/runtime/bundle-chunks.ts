/** Bundles the command line and the library in chunks, so that a command loads only the code it needs. */
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { packageRoot } from "../../base/package-root.ts";
import { chunkToScript } from "./chunk-to-script.ts";

export interface Chunks {
  readonly entry: string;
  /** Keyed by file name, which includes a hash of the content. */
  readonly scripts: ReadonlyMap<string, string>;
}

const entrySource = `
export async function main() {
  await import("./src/compile-cache.mjs");
  await (await import("./src/cli/run-process.ts")).runProcess();
}
export const library = () => import("./src/cluster/rehearsal/library.ts");`;

/**
 * These packages stay in node_modules. `entities` is an ES module that is loaded with `require`. The others are native
 * or read their own files.
 */
const external = ["entities", "testcontainers", "esbuild", "cpu-features"];

/** esbuild drops unused exports, such as zod's locales, only from a namespace import. */
export const withZodNamespace = (source: string): string =>
  source.replace(/^import \{ z \} from "zod";$/m, 'import * as z from "zod";');

const dependencies: Plugin = {
  name: "dependencies",
  setup({ onLoad, onResolve }) {
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const source = readFileSync(path, "utf8");
      if (/^export (?:let|var) /m.test(source))
        throw new Error(`cannot bundle the mutable export in ${path}: export a function`);
      // esbuild bundles only calls to the global `require`.
      const contents = withZodNamespace(source).replace(
        /^const require = createRequire\(import\.meta\.url\);$/m,
        "",
      );
      return contents === source ? undefined : { contents, loader: "ts" };
    });
    // ssh2 has an optional native addon.
    onResolve({ filter: /\.node$/ }, ({ path, resolveDir }) => ({
      path: `./${relative(packageRoot, join(resolveDir, path))}`,
      external: true,
    }));
  },
};

export async function bundleChunks(common: BuildOptions): Promise<Chunks> {
  const converter = readFileSync(join(import.meta.dirname, "chunk-to-script.ts"));
  const { outputFiles, metafile } = await build({
    ...common,
    write: false,
    metafile: true,
    stdin: { contents: entrySource, resolveDir: packageRoot },
    outdir: ".",
    entryNames: "entry-[hash]",
    splitting: true,
    // Put a hash of chunk-to-script.ts into each chunk, so that a change to that converter also changes the chunks'
    // file names.
    banner: { js: `// ${hash("sha256", converter)}` },
    define: { "import.meta.dirname": "__dirname", "import.meta.url": "__base" },
    external,
    plugins: [...(common.plugins ?? []), dependencies],
  });
  const scripts = new Map<string, string>();
  for (const { path, text } of outputFiles) {
    const imports = metafile.outputs[basename(path)]?.imports ?? [];
    const specifiers = imports.map((each) => (each.external === true ? each.path : `./${each.path}`));
    scripts.set(basename(path), chunkToScript(text, specifiers));
  }
  const entry = [...scripts.keys()].find((name) => metafile.outputs[name]?.entryPoint === "<stdin>");
  if (entry === undefined) throw new Error("esbuild produced no entry chunk");
  return { entry: `./${entry}`, scripts };
}
