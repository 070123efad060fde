/** Reads the fields of a translated app. */
import type { JsonObject } from "../../../base/data/json.ts";
import { composeServiceLabel } from "../../../scheduler/compose-service-label.ts";

export const idOf = (app: JsonObject): string => String(app["id"]);

export const labelsOf = (app: JsonObject | undefined): Readonly<Record<string, string>> =>
  (app?.["labels"] ?? {}) as Record<string, string>;

export const serviceOf = (app: JsonObject): string => labelsOf(app)[composeServiceLabel] ?? "";
