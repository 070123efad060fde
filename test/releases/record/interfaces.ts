/**
 * `node test/releases/record/interfaces.ts TREE [--documented]` prints the manifest of a source tree's interfaces, or of
 * those that its manual shows.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { recordCommandOutput, useSampleReport } from "./command-output.ts";
import {
  recordCommands,
  recordDaemonFlags,
  recordLibrary,
  recordPlaybookLanguage,
  recordRoles,
} from "./declarations.ts";
import { documentedNames, readManual } from "./documented-names.ts";
import { recordResponses, watchRoutes } from "./http-api.ts";
import { formatManifest } from "./manifest.ts";
import { SourceTree } from "./source-tree.ts";

/** The manifest must not depend on this machine's Docker daemon or journal. */
const fakePrograms = {
  docker: "exit 1",
  journalctl: `echo '{"__REALTIME_TIMESTAMP":"1767323040000000","_SYSTEMD_UNIT":"zookeeper.service","MESSAGE":"started"}'`,
};

const [root, option] = process.argv.slice(2);
if (root === undefined) throw new Error("usage: node test/releases/record/interfaces.ts TREE [--documented]");
const scratch = mkdtempSync(join(tmpdir(), "provision-interfaces-"));
try {
  const bin = join(scratch, "bin");
  mkdirSync(bin);
  for (const [name, script] of Object.entries(fakePrograms))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  process.env["PATH"] = `${bin}:${process.env["PATH"]}`;
  const tree = new SourceTree(root, scratch);
  const routes = watchRoutes(tree);
  useSampleReport(tree);
  const manifest = {
    ...(await recordCommands(tree)),
    ...(await recordDaemonFlags(tree)),
    ...recordRoles(tree),
    ...(await recordPlaybookLanguage(tree)),
    ...(await recordLibrary(tree)),
    ...(await recordCommandOutput(tree)),
    ...(await recordResponses(tree)),
    ...routes,
  };
  process.stdout.write(
    formatManifest(option === "--documented" ? documentedNames(manifest, readManual(tree.root)) : manifest),
  );
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
