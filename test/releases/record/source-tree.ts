/** Loads and runs a Provision source tree: this checkout, or an exported release. */
import { existsSync, realpathSync } from "node:fs";
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { CliIo } from "../../../src/cli/io.ts";
import { capturedIo } from "../../support/captured-io.ts";

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Read by the modules that `intercept` generates. */
export const interceptors = new Map<string, unknown>();

export class SourceTree {
  readonly root: string;
  /** Working directory and home directory of every command. */
  readonly scratch: string;

  constructor(root: string, scratch: string) {
    this.root = realpathSync(root);
    this.scratch = scratch;
  }

  has(path: string): boolean {
    return existsSync(join(this.root, path));
  }

  async import<Module>(path: string): Promise<Module> {
    return await import(pathToFileURL(join(this.root, path)).href);
  }

  /** Wraps an exported function for all its importers. Must be called before the file is first imported. */
  intercept<Fn>(path: string, name: string, wrap: (original: Fn) => Fn): void {
    const url = pathToFileURL(join(this.root, path)).href;
    const original = JSON.stringify(`${url}?original`);
    const source = `
      import { interceptors } from ${JSON.stringify(import.meta.url)};
      import { ${name} as original } from ${original};
      export * from ${original};
      export const ${name} = interceptors.get(import.meta.url)(original);`;
    interceptors.set(url, wrap);
    registerHooks({
      load: (wanted, context, next) =>
        wanted === url ? { format: "module", source, shortCircuit: true } : next(wanted, context),
    });
  }

  async run(argv: readonly string[], overrides: Partial<CliIo> = {}): Promise<CommandResult> {
    const { runCommandLine } =
      await this.import<typeof import("../../../src/cli/main.ts")>("src/cli/main.ts");
    const env = { HOME: this.scratch, PATH: process.env["PATH"] };
    const io = capturedIo({ cwd: this.scratch, packageRoot: this.root, columns: 500, env, ...overrides });
    const code = await runCommandLine(argv, io);
    return { code, stdout: io.output(), stderr: io.errors() };
  }

  /** Returns standard output. Throws unless the command exits with `expectedCode`. */
  async output(argv: readonly string[], expectedCode = 0): Promise<string> {
    const { code, stdout, stderr } = await this.run(argv);
    if (code === expectedCode) return stdout;
    throw new Error(`provision ${argv.join(" ")} exited with ${code}\n${stdout.slice(-3_000)}${stderr}`);
  }
}
