/** The temporary app through which an import reaches the database hosts. */
import { isJsonObject, type JsonObject } from "../../../base/data/json.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { type App, marathonSchemas } from "../../../cluster/client/marathon-client.ts";
import { postgresPort } from "../../../cluster/compose/database/check-database.ts";
import { idleScript } from "../../../cluster/compose/database/client-script.ts";
import { databaseEngine, databaseLabel } from "../../../scheduler/databases.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { endpointModeLabel, serviceNamesLabel } from "../../../scheduler/service-network.ts";
import { groupSuffixOf, vipDomains } from "../../../scheduler/vip-labels.ts";
import { followDeployment } from "../apps/app-follow.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";

/** A Compose service's ID never has a dot. */
export const importAppId = (id: string): string => `${id}.import`;

/** Returns an idle database app with the image, the variables and the secret files of `app`. */
function importAppOf(app: App): JsonObject {
  const { env, secrets, container } = app as unknown as Record<string, JsonObject | undefined>;
  const { parameters = [], ...docker } = (container?.["docker"] ?? {}) as JsonObject;
  const kept = (parameters as readonly JsonObject[]).filter(({ key }) =>
    ["user", "platform", "add-host"].includes(`${key}`),
  );
  const name = `provision-import-${app.id.split("/").at(-1)}`.slice(0, 63).replace(/-+$/, "");
  const vip = name + groupSuffixOf(parentOf(app.id));
  return {
    id: importAppId(app.id),
    cpus: 0.1,
    mem: 64,
    resourceLimits: { cpus: "unlimited", mem: "unlimited" },
    args: ["-c", idleScript],
    env: { ...env, PGHOST: `${vip}.${vipDomains[0]}`, PGPORT: `${postgresPort}` },
    secrets: secrets ?? {},
    container: {
      type: "DOCKER",
      docker: { ...docker, parameters: [...kept, { key: "entrypoint", value: "sh" }] },
      volumes: [container?.["volumes"] ?? []].flat().filter((one) => isJsonObject(one) && "secret" in one),
      portMappings: [
        { containerPort: postgresPort, hostPort: 0, labels: { VIP_0: `/${vip}:${postgresPort}` } },
      ],
    },
    networks: [{ mode: "container/bridge" }],
    groupNetwork: true,
    internal: true,
    upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0, maxFailures: 3 },
    labels: {
      [databaseLabel]: databaseEngine,
      [serviceNamesLabel]: name,
      [endpointModeLabel]: "vip",
    },
  };
}

/** Replaces one that an interrupted import has left. */
export async function startImportApp(call: AppCommandContext, app: App): Promise<void> {
  const id = importAppId(app.id);
  const action = `start ${id}`;
  const request = { action, method: "PUT", body: [importAppOf(app)], isChange: true } as const;
  const started = await call.marathon.ask(
    "/v2/apps?partialUpdate=false&force=true",
    marathonSchemas.started,
    request,
  );
  const quiet = { ...call, io: { ...call.io, stdout: () => undefined } };
  if ((await followDeployment(quiet, { started, ids: [id] })) !== exitCodes.fine)
    throw new ProvisionError({ code: "marathon-refused", action, state: "its deployment did not finish" });
}

export async function removeImportApp(call: AppCommandContext, serviceId: string): Promise<void> {
  const id = importAppId(serviceId);
  const request = { action: `remove ${id}`, method: "DELETE", isChange: true } as const;
  const started = await call.marathon.ask(`/v2/apps${id}?force=true`, marathonSchemas.started, request);
  // The project's next deploy would be refused while this deployment runs.
  await followDeployment(
    { ...call, io: { ...call.io, stdout: () => undefined } },
    { started, ids: [id], isRemoval: true },
  );
}
