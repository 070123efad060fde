import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { readArchiveMemberSh } from "../../../../src/provisioning/modules/files/unarchive-command.ts";

test.each(["sh", "bash"])(
  "%s decodes escaped file names in a tar listing, calling printf only once per distinct escaped byte",
  (shell) => {
    const listed = ["\\303\\274/1", "a\\303\\2741 %s*", "\\\\303\\n", "$(x)\\t\\001", "plain"];
    const script = `${readArchiveMemberSh}
printf() { echo >&2; command printf "$@"; }; escapes=1; while member; do command printf '%s|' "$n"; done`;
    const env = { ...process.env, LC_ALL: "C.UTF-8" };
    const ran = spawnSync(shell, ["-c", script], { input: `${listed.join("\n")}\n`, encoding: "utf8", env });
    expect(ran.stdout).toBe("ü/1|aü1 %s*|\\303\n|$(x)\t\x01|plain|");
    expect(ran.stderr).toBe("\n".repeat(6));
  },
);
