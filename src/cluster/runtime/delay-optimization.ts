/** Built-in modules that every playbook run loads. */
const usualModules = [
  "child_process",
  "crypto",
  "dns/promises",
  "fs/promises",
  "os",
  "readline",
  "worker_threads",
  "zlib",
];

/**
 * Raises V8's thresholds for optimizing a function (400 and 3,000 calls by default). Most commands exit before optimized
 * code repays its compilation. Call this before loading cached code, which is valid for only one set of flags.
 */
export function delayOptimization(): void {
  // Another V8 version may not have these flags.
  if (!process.version.startsWith("v24.")) return;
  // Changing the flags also invalidates Node's embedded code cache, so they are not passed on the command line.
  for (const name of usualModules) process.getBuiltinModule(name);
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  setFlagsFromString("--invocation-count-for-maglev=4000 --invocation-count-for-turbofan=20000");
}
