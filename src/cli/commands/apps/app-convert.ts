/** `provision app convert FILE…`: prints the group that a Compose project becomes. */
import { stringify } from "yaml";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { readPaths } from "../../../cluster/compose/read-paths.ts";
import { projectMask } from "../../../cluster/compose/substitutions.ts";
import { translateProject } from "../../../cluster/compose/translate-project.ts";
import type { LocalContext } from "../marathon/marathon-command.ts";
import { readNamedProject, reportProblems } from "./compose-project.ts";

const header = `# A preview: deploy the Compose file itself. Deploying also builds the images, stores the secrets named */auto/*,
# and adds the ports, volumes and health checks that the images declare.
`;
/** The fields into which Compose may have substituted a secret. */
const maskedFields = ["args", "value", "options", "labels"];
/** Masking a service's name would only show that a secret equals it. */
const serviceNameLabel = /^(?:VIP_\d+|PROVISION_COMPOSE_SERVICE|PROVISION_SERVICE_NAMES)$/;

export async function convertProject(call: LocalContext): Promise<number> {
  const project = await readNamedProject(call);
  const translation = translateProject(project, { paths: await readPaths(project) });
  reportProblems(call, project, translation);
  const hide = projectMask(project);
  const hidden = (key: string, value: unknown): unknown =>
    typeof value === "string" && !serviceNameLabel.test(key) ? hide(value) : value;
  const replacer = (key: string, value: unknown): unknown =>
    maskedFields.includes(key) ? JSON.parse(JSON.stringify(value, hidden)) : value;
  const json = JSON.stringify(translation.group, replacer, 2);
  call.io.stdout(
    call.options.has("json")
      ? `${json}\n`
      : header + stringify(JSON.parse(json), { version: "1.1", lineWidth: 0 }),
  );
  return exitCodes.fine;
}
