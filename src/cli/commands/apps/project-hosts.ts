/** Checks a Compose project's host names against the other apps of the cluster. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import type { App } from "../../../cluster/client/marathon-client.ts";
import { labelsOf } from "../../../cluster/compose/preview/app-fields.ts";
import type { Translation } from "../../../cluster/compose/translation.ts";
import { hostNameRefusal, sharedHostsOf } from "../../../scheduler/address-owners.ts";
import { isWithin } from "../../../scheduler/marathon/model/path-id.ts";
import type { CliIo } from "../../io.ts";

/**
 * Throws what Marathon would refuse after the builds. Returns the names that the project already shares with another,
 * as an earlier release allowed.
 */
export function checkHostNames(
  io: CliIo,
  { id, group }: Translation,
  current: readonly App[],
): readonly string[] {
  const wanted = group.apps.map((app) => ({ id: String(app["id"]), labels: labelsOf(app) }));
  const kept = current.filter((app) => !isWithin(app.id, id));
  const state = hostNameRefusal({ wanted, current, kept });
  if (state !== undefined) throw new ProvisionError({ code: "bad-app", action: `deploy ${id}`, state });
  const shared = [...new Set(wanted.flatMap((app) => sharedHostsOf(app, kept)))];
  for (const host of shared)
    io.stderr(
      `warning: another project or app also has ${stripControls(host)}, and may get its requests; remove the name from one of them\n`,
    );
  return shared;
}
