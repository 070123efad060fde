/** App volumes whose file system is read-only, or low on space or inodes. No suggested command deletes their data. */
import { shellQuote } from "../../../base/text/shell-quote.ts";
import type { FileSystem, VolumeUsage } from "../../probe/cluster-report.ts";
import { type CheckContext, detailedHosts } from "../check-context.ts";
import { type Finding, hostsPlaceholder } from "../finding.ts";
import { isLowOnInodes, isLowOnSpace, severityOfUsage, sizeText } from "../hosts/disk-cleanup.ts";

export const fullVolumeFindings = (context: CheckContext): readonly Finding[] =>
  detailedHosts(context).flatMap(({ host, details }) =>
    (details.appVolumes ?? []).flatMap((volume) => findingsOf(host, volume, context)),
  );

function findingsOf(host: string, volume: VolumeUsage, { type }: CheckContext): readonly Finding[] {
  const { app, containerPath, path, mount, usedPercent, freeKb, usedInodesPercent = 0 } = volume;
  const name = `volume ${containerPath} of app ${app} on ${hostsPlaceholder}`;
  if (volume.isReadOnly === true)
    return [
      {
        kind: "volume-read-only",
        weight: "failure",
        host,
        subject: app,
        what: `${name} is read-only: ${mount} does not accept writes`,
        why: 'the app\'s writes fail with "Read-only file system", even if its health check passes',
        fix: `${type(`exec ${hostsPlaceholder}`, "-b -- dmesg --level=emerg,alert,crit,err")}  # shows disk errors; repair the file system and remount it read-write, then restart the app`,
        after: [{ kind: "disk-read-only", host, subject: mount }],
      },
    ];
  const common = {
    host,
    subject: app,
    why: 'the app\'s writes fail with "No space left on device" when the limit is reached',
  };
  const fix = (flag: string): string =>
    `${type(`exec ${hostsPlaceholder}`, `-b -- du -x ${flag} --max-depth=2 -- ${shellQuote(path)}`)}  # shows the usage; delete data through the app, or enlarge the file system`;
  const findings: Finding[] = [];
  if (isLowOnSpace(volume))
    findings.push({
      ...common,
      kind: "volume-full",
      weight: severityOfUsage(usedPercent),
      what: `${name} is ${usedPercent}% full: ${sizeText(freeKb)} free on ${mount}`,
      fix: fix("-h"),
      after: [{ kind: "disk-full", host, subject: mount }],
    });
  if (isLowOnInodes(volume))
    findings.push({
      ...common,
      kind: "volume-full",
      weight: severityOfUsage(usedInodesPercent),
      what: `${name} is running out of inodes: ${usedInodesPercent}% used on ${mount}`,
      fix: fix("--inodes"),
      after: [{ kind: "inodes-full", host, subject: mount }],
    });
  return findings;
}

/** Removes the cleanup candidates that are in the replicated databases or an app's volume, or contain a volume. */
export function withoutVolumeData(fileSystem: FileSystem, volumes: readonly VolumeUsage[] = []): FileSystem {
  const { largestFile, fullDirectories, fullTrees } = fileSystem;
  const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);
  const isUnrelated = ({ path }: { readonly path: string }): boolean =>
    !isWithin(path, "/var/lib/provision-database") &&
    !volumes.some((volume) => isWithin(path, volume.path) || isWithin(volume.path, path));
  return {
    ...fileSystem,
    largestFile: largestFile !== undefined && isUnrelated(largestFile) ? largestFile : undefined,
    fullDirectories: fullDirectories?.filter(isUnrelated),
    fullTrees: fullTrees?.filter(isUnrelated),
  };
}
