/**
 * A restart that pulls the app's image again. Only that deployment's launches pull, so neither its rollback nor a later
 * replacement of a crashed instance needs the registry.
 */

import { pinnedTagOf } from "../../../pinned-image.ts";
import { apiError } from "../../model/api-error.ts";
import type { AppDefinition } from "../../model/app.ts";
import { appStepsOf } from "../../model/deployment.ts";
import { deploymentOf } from "../instances/target.ts";
import { definitionOf, type MarathonState } from "../state.ts";

/** Throws ApiError 422 if a restart would pull nothing. */
export function checkPullable({ id, container, instances }: AppDefinition): void {
  if (container?.docker === undefined) throw apiError(422, `App '${id}' has no image to pull`);
  if (instances === 0) throw apiError(422, `App '${id}' is stopped, so no agent would pull: start it first`);
}

/** Returns the app without the digest that a deploy has added to its tag, so that a pull can move it. */
export function withUnpinnedTag(app: AppDefinition): AppDefinition {
  const { container } = app;
  const image = pinnedTagOf(container?.docker?.image ?? "");
  if (container?.docker === undefined || image === undefined) return app;
  return { ...app, container: { ...container, docker: { ...container.docker, image } } };
}

/** Whether a deployment in progress pulls the image for this configuration. */
export function isBeingPulled(state: MarathonState, app: AppDefinition): boolean {
  const deployment = deploymentOf(state, app.id);
  const change = deployment && appStepsOf(deployment, app.id)?.change;
  if (change?.pullsImage !== true) return false;
  return definitionOf(state, app.id, change.to)?.lastConfigChangeAt === app.lastConfigChangeAt;
}

/**
 * Returns the definition to launch a task from: `app`, with `forcePullImage` set while a deployment pulls its image.
 */
export function withImagePull(state: MarathonState, app: AppDefinition): AppDefinition {
  const { container } = app;
  if (container?.docker === undefined || !isBeingPulled(state, app)) return app;
  return { ...app, container: { ...container, docker: { ...container.docker, forcePullImage: true } } };
}
