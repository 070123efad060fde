/** Gauges for the data that exists on one agent only. The alert for a dead host lists it. */
import type { LabeledMetric } from "../../http/prometheus-text.ts";
import { hostPathAgentsOf } from "../core/projects/host-path-agents.ts";
import type { MarathonState } from "../core/state.ts";
import { backupSetsOf } from "../core/volumes/host-path-sets.ts";
import { hostOf } from "../core/volumes/volume-sets.ts";
import type { VolumeService } from "../volumes/volume-service.ts";

/** The label is `data_host`, because Prometheus gives `host` and `hostname` the name of the scraped master. */
export const hostDataMetrics = (
  state: MarathonState,
  backups: Pick<VolumeService, "lastBackupAt">,
): readonly LabeledMetric[] => [
  {
    name: "marathon_host_volumes_backup_seconds",
    help: "Unix time of the last backup of each volume set on an agent, or 0",
    samples: backupSetsOf(state).flatMap((set) =>
      [hostOf(set) ?? []]
        .flat()
        .map((host) => [{ data_host: host, volumes: set.key }, (backups.lastBackupAt(set) ?? 0) / 1000]),
    ),
  },
  {
    name: "marathon_host_path_app",
    help: "1 for each app that its host paths tie to an agent",
    samples: [...state.apps.values()]
      .filter(({ instances }) => instances > 0)
      .flatMap((app) => hostPathAgentsOf(state, app).map((host) => [{ data_host: host, app: app.id }, 1])),
  },
];
