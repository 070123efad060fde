/** Decides which format a commit needs, so that an older Marathon refuses only state that it would misread. */

import { isComposeService } from "../../compose-service-label.ts";
import { isDatabaseApp } from "../../databases.ts";
import { hasInternalLabel } from "../../internal-port-label.ts";
import { storedFormat } from "../../stored-format.ts";
import type { StateWrite } from "../core/draft.ts";
import { type AppDefinition, type AppSpec, portsOf } from "../model/app.ts";
import { isVolumeOwner, usesGroupVolumes } from "../model/group-volumes.ts";
import { isContentName } from "../secrets/content-name.ts";

export function requiredFormat(writes: readonly StateWrite[]): number {
  if (writes.some(needsFormat8)) return 8;
  if (writes.some(needsFormat7)) return 7;
  if (writes.some(needsFormat6)) return 6;
  if (writes.some(needsFormat5)) return 5;
  if (writes.some(needsFormat4)) return 4;
  if (writes.some(needsFormat3)) return 3;
  return writes.some(needsFormat2) ? 2 : storedFormat;
}

const needsFormat2 = (write: StateWrite): boolean =>
  write.kind === "reservation" ||
  (write.kind === "version" && write.value !== undefined && usesFormat2(write.value));

const usesFormat2 = ({ secrets, internal, preDeploy, container, upgradeStrategy }: AppSpec): boolean =>
  secrets !== undefined ||
  internal === true ||
  preDeploy !== undefined ||
  upgradeStrategy.canary !== undefined ||
  upgradeStrategy.drainSeconds !== undefined ||
  (container?.volumes ?? []).some((volume) => !("hostPath" in volume));

const needsFormat3 = (write: StateWrite): boolean =>
  (write.kind === "deployment" && write.value?.changes.some(({ pullsImage }) => pullsImage) === true) ||
  (write.kind === "version" && write.value !== undefined && usesFormat3(write.value));

const usesFormat3 = ({ ignoredVips, container }: AppDefinition): boolean =>
  ignoredVips !== undefined || restrictsSecretFile(container?.volumes);

const needsFormat4 = (write: StateWrite): boolean =>
  (write.kind === "reservation" && write.value !== undefined && isVolumeOwner(write.value.appId)) ||
  (write.kind === "version" && write.value !== undefined && usesFormat4(write.value));

const usesFormat4 = (app: AppSpec): boolean =>
  (app.resourceLimits ?? app.preDeploy?.resourceLimits) !== undefined ||
  app.healthChecks.some(({ args }) => args !== undefined) ||
  usesUploadedValues(app.container?.volumes, app.secrets) ||
  usesGroupVolumes(app) ||
  app.groupNetwork === true ||
  portsOf(app).some(hasInternalLabel) ||
  app.restartPolicy !== undefined ||
  app.runToCompletion === true;

const needsFormat5 = (write: StateWrite): boolean =>
  write.kind === "reservation" &&
  write.value?.volumes.some(({ status }) => status === "arriving" || status === "replaced") === true;

const needsFormat6 = (write: StateWrite): boolean =>
  (write.kind === "version" && write.value !== undefined && isDatabaseApp(write.value)) ||
  (write.kind === "version" && write.value?.autoscale !== undefined) ||
  (write.kind === "project" && write.value?.preview !== undefined) ||
  (write.kind === "reservation" && write.value?.goneAgentId !== undefined) ||
  (write.kind === "deployment" && write.value?.servedPorts !== undefined);

const needsFormat7 = (write: StateWrite): boolean => write.kind === "project" && write.value?.format === 2;

/** Scaling and an automatic rollback reuse a configuration. Both can happen during an upgrade, which may yet roll back. */
const needsFormat8 = (write: StateWrite): boolean =>
  write.kind === "version" &&
  write.value?.lastConfigChangeAt === write.version &&
  isComposeService(write.value);

/**
 * True if any secret volume sets a file mode or an owner. Accepts any value, because a job stores its volumes as the
 * user wrote them.
 */
export const restrictsSecretFile = (volumes: unknown): boolean =>
  Array.isArray(volumes) &&
  volumes.some((volume) => volume?.secret && (volume.fileMode ?? volume.owner ?? undefined) !== undefined);

/** True if an app or a job unpacks an archive or refers to a content-addressed secret. */
export const usesUploadedValues = (volumes: unknown, secrets: unknown): boolean =>
  (Array.isArray(volumes) && volumes.some((volume) => volume?.secret && volume.unpack)) ||
  Object.values(secrets ?? {}).some((secret) => isContentName(String(secret?.source)));
