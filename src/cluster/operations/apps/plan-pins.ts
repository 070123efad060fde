/** Decides which build of its tag each app of a deploy gets. Pure. */
import { hasCurrentConfig } from "../../../console/shared/app-state.ts";
import { imageVersionOf, normalizeImageName } from "../../../scheduler/mesos/agent/cleanup/image-name.ts";
import { withoutDigest } from "../../../scheduler/pinned-image.ts";
import type { InspectImageRequest } from "../../client/image-config.ts";
import type { App } from "../../client/marathon-client.ts";
import { parseAppDetails, writesPersistentData } from "./app-details.ts";

export interface Pin {
  /** Apps that get the same build share this object. */
  readonly inspection: InspectImageRequest;
  /** The app's request. */
  readonly wanted: InspectImageRequest;
  /** The image to release. Absent if the inspection decides it. */
  readonly reference?: string;
  /** The deployed app's image, if it has the wanted tag. */
  readonly current: string | undefined;
  /** The app keeps its build, although its tag may have moved. */
  readonly isKept: boolean;
}

type Choice = Pick<Pin, "reference" | "isKept"> & { readonly image: string };

/** `apps` are the deployed apps. Those that `runsTagUnpinned` selects need their tasks, with images. */
export function planPins(requests: readonly InspectImageRequest[], apps: readonly App[]): readonly Pin[] {
  const deployed = new Map(apps.map((app) => [app.id, app]));
  const tagKey = ({ image, platform }: InspectImageRequest) => `${normalizeImageName(image)} ${platform}`;
  return [...Map.groupBy(requests, tagKey).values()].flatMap((same) => {
    // As in Compose, a pull moves the tag for all services that name it.
    const pull = same.some((one) => one.pull);
    const pullConfig = same.find((one) => one.pullConfig)?.pullConfig;
    const own = same.map((wanted) => ownChoice(wanted, pull ? undefined : deployed.get(wanted.appId)));
    const shared = own.find((choice) => choice?.image.includes("@"));
    const inspections = new Map<string, InspectImageRequest>();
    return same.map((wanted, index) => {
      const { image, ...choice } = own[index] ?? { image: wanted.image, ...shared, isKept: false };
      const inspection = inspections.getOrInsert(normalizeImageName(image), {
        ...wanted,
        image,
        ...(pull && { pull }),
        ...(pullConfig && { pullConfig }),
      });
      const app = deployed.get(wanted.appId);
      return { ...choice, wanted, inspection, current: app && imageWithSameTag(wanted, app) };
    });
  });
}

/** Undefined if nothing ties the app to a build. */
function ownChoice(wanted: InspectImageRequest, app: App | undefined): Choice | undefined {
  const { image } = wanted;
  if (image.includes("@")) return { image, reference: image, isKept: false };
  const current = app && imageWithSameTag(wanted, app);
  if (app === undefined || current === undefined) return undefined;
  if (current.includes("@")) return { image: current, reference: current, isKept: true };
  const builds = (app.tasks ?? []).flatMap((task) => (hasCurrentConfig(app, task) && task.image) || []);
  const [commonest] = [...Map.groupBy(builds, ({ digest }) => digest)].sort(
    ([, a], [, b]) => b.length - a.length,
  );
  if (commonest?.[0] !== undefined) return { image: pinned(image, commonest[0]), isKept: true };
  // Only the agent that has a stopped app's data knows which build wrote it.
  const staysUnpinned = commonest !== undefined || writesPersistentData(app);
  return staysUnpinned ? { image, reference: image, isKept: false } : undefined;
}

function imageWithSameTag({ image, platform }: InspectImageRequest, app: App): string | undefined {
  const docker = parseAppDetails(app)?.container?.docker;
  if (docker === undefined || platformIn(docker.parameters) !== platform) return undefined;
  return normalizeImageName(withoutDigest(docker.image)) === normalizeImageName(image)
    ? docker.image
    : undefined;
}

export const platformIn = (
  parameters: readonly { readonly key: string; readonly value: string }[],
): string | undefined => parameters.findLast(({ key }) => key === "platform")?.value;

/** True if only the app's tasks show which build of the wanted tag it runs. */
export const runsTagUnpinned = (wanted: InspectImageRequest, app: App): boolean =>
  imageWithSameTag(wanted, app)?.includes("@") === false;

/** `digest` is the result of the pin's inspection. An image that no registry has keeps its name. */
export function referenceFor(
  { wanted, inspection, reference, current }: Pin,
  digest: string | undefined,
): string {
  if (reference !== undefined || digest === undefined) return reference ?? wanted.image;
  if (current?.endsWith(`@${digest}`)) return current;
  // An image can have several digests.
  return pinned(wanted.image, inspection.image.split("@")[1] ?? digest);
}

/** Names `latest` too, so that `restart --pull` can tell the result from a digest without a tag. */
const pinned = (image: string, digest: string): string =>
  `${image}${imageVersionOf(image) === undefined ? ":latest" : ""}@${digest}`;
