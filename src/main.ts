/** The process: argv in, exit code out. */
import "./compile-cache.mjs";

const { runCommandLine } = await import("./cli/main.ts");
const code = await runCommandLine(process.argv.slice(2));
const { lostOutput } = await import("./cli/process-io.ts");
const { exit, flushed } = await import("./base/exit.ts");
await flushed();
const lost = lostOutput();
if (lost !== undefined) process.stderr.write(`provision: not all of the output could be written: ${lost}\n`);
await exit(code === 0 && lost !== undefined ? 1 : code);
