/** The labels that the cluster reads from an app. Marathon rejects any other `PROVISION_*` label. */
import { composeServiceLabel } from "../../compose-service-label.ts";
import { databaseLabel } from "../../databases.ts";
import { initializedLabel } from "../../mesos/protocol/database-init.ts";
import { previewLabel } from "../../preview-label.ts";
import {
  admitLabel,
  endpointModeLabel,
  linkLocalLabel,
  namedNetworksLabel,
  serviceNamesLabel,
} from "../../service-network.ts";
import { backupLabels } from "./backup-labels.ts";
import { pinLabel } from "./host-paths.ts";
import { sharedLabel } from "./host-volumes.ts";

/** An app would not give one of its own variables such a name. */
const distinctiveLabels: readonly string[] = [
  ...Object.values(backupLabels),
  "PROVISION_METRICS_PATH",
  "PROVISION_METRICS_PORT",
  initializedLabel,
  linkLocalLabel,
  sharedLabel,
  pinLabel,
];

export const appLabels: readonly string[] = [
  ...distinctiveLabels,
  admitLabel,
  composeServiceLabel,
  databaseLabel,
  endpointModeLabel,
  namedNetworksLabel,
  previewLabel,
  serviceNamesLabel,
];

export const isClusterLabel = (name: string): boolean => /^(?:haproxy|provision)_/i.test(name);

/** Whether a variable of this name was meant as a label. Images of HAProxy have `HAPROXY_*` variables of their own. */
export const isLabelInEnvironment = (name: string): boolean =>
  distinctiveLabels.includes(name) || /^HAPROXY_\d+_[A-Z]/.test(name);
