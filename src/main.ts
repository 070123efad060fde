/** Runs the command line from the sources. */
import "./compile-cache.mjs";

const { runProcess } = await import("./cli/run-process.ts");
await runProcess();
