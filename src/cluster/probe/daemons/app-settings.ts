/** Extracts the parts of an app's definition that explain its failures. */
import type { ReportedApp } from "../../../scheduler/app-response.ts";
import { composeServiceOf } from "../../../scheduler/marathon/model/compose-keys.ts";
import { previewLabel } from "../../../scheduler/preview-label.ts";
import { builtTagsIn } from "../../services/registry.ts";

export interface AppSettings {
  /** The name of the Compose service that the app was translated from. */
  readonly composeService?: string | undefined;
  /** The ID of the preview that the app belongs to. */
  readonly preview?: string | undefined;
  readonly memMb?: number | undefined;
  /** `resourceLimits.mem`. */
  readonly memLimitMb?: number | "unlimited" | undefined;
  readonly usesHostNetwork?: boolean | undefined;
  /** The image's tag in the cluster's registry, if it was built by a deploy. */
  readonly builtTag?: string | undefined;
  /** The secret that holds the registry credentials. */
  readonly pullSecret?: string | undefined;
  /** Writable volumes, except persistent ones. `source` is an absolute host path or a Docker volume name. */
  readonly mounts?: readonly { readonly containerPath: string; readonly source: string }[] | undefined;
}

export function appSettingsOf(app: ReportedApp): AppSettings {
  const { mem, resourceLimits, networks, secrets, container } = app;
  return {
    composeService: composeServiceOf(app),
    preview: app.labels[previewLabel],
    memMb: mem || undefined,
    memLimitMb: resourceLimits.mem,
    usesHostNetwork: networks?.every(({ mode }) => mode === "host"),
    builtTag: builtTagsIn(container.docker?.image)[0],
    pullSecret: secrets[container.docker?.pullConfig?.secret ?? ""]?.source,
    mounts: container.volumes?.flatMap(({ containerPath, mode, hostPath, external }) => {
      const source = hostPath?.startsWith("/") ? hostPath : external?.name;
      return source === undefined || mode === "RO" ? [] : { containerPath, source };
    }),
  };
}
