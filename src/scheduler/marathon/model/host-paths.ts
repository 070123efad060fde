/** Finds the directories and files of an agent in which an app may keep data. */
import { posix } from "node:path";
import { type AppSpec, driverOf, type Volume } from "./app.ts";

/** "false" declares that an app's host paths are the same on every agent, as on NFS. */
export const pinLabel = "PROVISION_PIN_HOST_PATHS";

export interface HostPathMount {
  readonly path: string;
  readonly isWritable: boolean;
}

/** Sockets, kernel interfaces and system files, which every agent has. Compose files often mount them without `:ro`. */
const systemPath =
  /\.sock$|^\/(?:dev|proc|sys|run|var\/run|(?:usr\/)?lib\/modules|usr\/share\/zoneinfo|etc\/(?:localtime|timezone|machine-id))(?:\/|$)/;

export const isSystemPath = (path: string): boolean => systemPath.test(path);

/** A relative `hostPath` is in the sandbox. Docker's `local` driver mounts a host path if its options say `bind`. */
function hostPathOf(volume: Volume): string | undefined {
  if ("hostPath" in volume) return volume.hostPath;
  if (!("external" in volume) || driverOf(volume) !== "local") return undefined;
  const { "dvdi/o": options = "", "dvdi/device": device } = volume.external.options;
  return /(?:^|,)r?bind(?:,|$)/.test(options) ? device : undefined;
}

export const hostPathMountsOf = ({ container }: Pick<AppSpec, "container">): readonly HostPathMount[] =>
  (container?.volumes ?? []).flatMap((volume) => {
    const path = posix.join(hostPathOf(volume) ?? "", ".");
    const isWritable = "mode" in volume && volume.mode === "RW";
    return path.startsWith("/") && !isSystemPath(path) ? { path, isWritable } : [];
  });

const contains = (outer: string, inner: string): boolean => `${inner}/`.startsWith(posix.join(outer, "/"));

export const pathsOverlap = (some: readonly string[], others: readonly string[]): boolean =>
  some.some((one) => others.some((other) => contains(one, other) || contains(other, one)));
