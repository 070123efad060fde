/** Describes what is out of date in the apps that a deployment left unchanged. Pure. */
import type { App } from "../../../console/shared/marathon.ts";
import { tagOf } from "../../../scheduler/marathon/model/image-tag.ts";
import { withoutDigest } from "../../../scheduler/pinned-image.ts";
import { builtTagsIn } from "../../services/registry.ts";
import { parseAppDetails, writesPersistentData } from "./app-details.ts";
import { mixedBuildsWarning, pullCommand } from "./builds.ts";

export interface SecretStaleness {
  readonly name: string;
  /** Apps with an instance that started before the secret last changed. */
  readonly staleApps: readonly string[];
}

export function staleSecretsNotice(app: App, secrets: readonly SecretStaleness[]): string | undefined {
  const names = secrets.filter(({ staleApps }) => staleApps.includes(app.id)).map(({ name }) => name);
  if (names.length === 0) return undefined;
  const caveat = writesPersistentData(app)
    ? " (this does not change a password that a database has stored)"
    : "";
  return `instances have the old value of ${names.length === 1 ? "secret" : "secrets"} ${names.join(", ")}. To refresh: provision app restart ${app.id}${caveat}`;
}

/**
 * Returns a line for each thing that is out of date in the app. `isNoOp` means that the whole deployment changed
 * nothing, so the user may have expected a new image build even if the tag is not `latest`. `keptBuilds` has the pinned
 * apps whose tag the deploy did not look up.
 */
export function outdatedAppNotices(
  app: App,
  secrets: readonly SecretStaleness[],
  isNoOp: boolean,
  keptBuilds?: ReadonlySet<string>,
): readonly string[] {
  if (app.instances === 0) return [];
  return [
    staleSecretsNotice(app, secrets),
    mixedBuildsWarning(app) ?? unpulledTag(app, isNoOp, keptBuilds?.has(app.id) === true),
  ].flatMap((line) => (line === undefined ? [] : `${app.id}: ${line}`));
}

function unpulledTag(app: App, isNoOp: boolean, isKept: boolean): string | undefined {
  const stored = parseAppDetails(app)?.container?.docker?.image;
  const image = stored && isKept ? withoutDigest(stored) : stored;
  const tag = image && tagOf(image);
  if (tag === undefined || (tag !== "latest" && !isNoOp)) return undefined;
  // The tag of a built image is a hash of its content.
  if (builtTagsIn(image).length > 0) return undefined;
  // An image without a digest was loaded on the agents, so no registry may have it.
  if (app.tasks?.some((task) => task.image !== undefined && task.image.digest === undefined))
    return undefined;
  return `${image} was not pulled again. If the tag has moved: ${pullCommand(app.id)}`;
}
