/** Preload for the command line. At exit, writes the code that it loaded to the file $LOADED_CODE_FILE, as JSON. */
const { writeFileSync } = require("node:fs");
const vm = require("node:vm");

const bundled = new Set();
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    // esbuild puts a comment with the path before each module.
    for (const [, path] of source.matchAll(
      /^\/\/ (?:\S*\/(?=node_modules\/))?((?:src|node_modules)\/\S+)$/gm,
    ))
      bundled.add(path);
  }
};

process.on("exit", () => {
  const loaded = {
    bundled: [...bundled],
    unbundled: Object.keys(require.cache).filter((path) => path !== __filename),
    builtIn: process.moduleLoadList.map((entry) => entry.replace("NativeModule ", "")),
  };
  writeFileSync(process.env.LOADED_CODE_FILE, JSON.stringify(loaded));
});
