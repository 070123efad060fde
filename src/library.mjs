/** Entry point of `import … from "provision"`. It loads on an old Node too, so that it can report the required version. */
import { existsSync } from "node:fs";

const minimumNode = 26;

/** @type {typeof import("./cluster/rehearsal/library-types.d.ts").rehearse} */
export const rehearse = async (options) => (await loadLibrary()).rehearse(options);

/** @returns {Promise<typeof import("./cluster/rehearsal/library.ts")>} */
async function loadLibrary() {
  if (Number.parseInt(process.versions.node, 10) < minimumNode) {
    throw new Error(
      `The provision library requires Node ${minimumNode} or later, but this process runs on Node ${process.versions.node}. ` +
        'Upgrade Node, or use the command "provision rehearse", which downloads its own.',
    );
  }
  const isClone = existsSync(new URL("../package-lock.json", import.meta.url));
  if (isClone) return await import("./cluster/rehearsal/library.ts");
  const { importInstalled } = await import("./cluster/runtime/installed-bundle.mjs");
  return await importInstalled("library");
}
