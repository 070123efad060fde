/** The `fetch` step, which verifications use too. */
import { startInterval, type Timer } from "../../../../../base/time/timers.ts";
import type { Repository } from "../../../../restic/backup-settings.ts";
import type { RequestOf, VolumeSize } from "../../../protocol/volume-work.ts";
import { readProc } from "../../process/process-table.ts";
import { repositorySetOf, resticFor, runStep, type WorkContext, withRoom } from "./work-context.ts";

const progressMs = 1_000;

export const fetchSnapshot = (
  request: Omit<RequestOf<"fetch">, "step">,
  context: WorkContext,
): Promise<void> =>
  repositorySetOf(request, context).read(request.snapshot, (repository, snapshot) =>
    fetchFrom(repository, { snapshot, size: request.size }, context),
  );

async function fetchFrom(
  repository: Repository,
  { snapshot, size }: { readonly snapshot: string; readonly size: VolumeSize },
  context: WorkContext,
): Promise<void> {
  const { directory, report } = context;
  report("downloading");
  const isSparse = size.sparseBytes !== undefined;
  const keepsHoles = isSparse && (await resticFor(repository, context).restoresSparseFiles());
  const bytes = keepsHoles ? size.bytes : (size.sparseBytes ?? size.bytes);
  let progress: Timer | undefined;
  // restic reports no progress of a restore before 0.16, so count the bytes that it has written.
  const onSpawn = ({ pid }: { pid?: number | undefined }): void => {
    progress?.stop();
    progress = startInterval(progressMs, () => {
      const written = Number(/^wchar: (\d+)/m.exec(readProc(`/proc/${pid}/io`) ?? "")?.[1] ?? 0);
      report("downloading", Math.min(99, (100 * written) / Math.max(1, bytes)));
    });
  };
  // Without a lock, a restore works on a repository that is full, read-only or locked.
  const args = [
    "restore",
    snapshot,
    "--no-lock",
    `--target=${directory}`,
    ...(keepsHoles ? ["--sparse"] : []),
  ];
  await withRoom({ bytes, fix: "free some space" }, context, (limited) =>
    resticFor(repository, limited).run(args, { onSpawn }),
  ).finally(() => progress?.stop());
  if (!isSparse || keepsHoles) return;
  // Punching holes changes the modification time and may clear the setuid bit.
  const script =
    'for file; do mode=$(stat -c %a "$file"); time=$(stat -c %.9Y "$file"); fallocate --dig-holes "$file"; chmod "$mode" "$file"; touch -m -d "@$time" "$file"; done';
  const large = ["-type", "f", "-size", "+1024k"];
  await runStep(["find", directory, ...large, "-exec", "sh", "-ec", script, "sh", "{}", "+"], context);
}
