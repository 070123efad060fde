/** Asks before a new definition cuts an app off from its data. */
import type { App } from "../../shared/marathon.ts";
import { ApiRequestError, callApi } from "../api/call-api.ts";
import type { Shell } from "../shell.tsx";
import { mayKeepData } from "./app-features.ts";

export interface PlanWithRisks {
  readonly changes?: readonly { readonly risks?: readonly string[] }[];
}

export const risksIn = ({ changes = [] }: PlanWithRisks): readonly string[] =>
  changes.flatMap(({ risks = [] }) => risks);

interface AppChange {
  readonly marathon: string;
  readonly app: App;
  /** The whole new definition. */
  readonly next: object;
}

/** False if the user declines. */
export async function confirmDataRisks(
  ask: Shell["ask"],
  { marathon, app, next }: AppChange,
): Promise<boolean> {
  if (!mayKeepData(app)) return true;
  const body = [{ ...next, id: app.id }];
  const risks = await callApi<PlanWithRisks>(`${marathon}/v2/plan?partialUpdate=false`, "PUT", body).then(
    risksIn,
    (error: unknown) => {
      // The real request is invalid too, and its error points into the definition.
      if (error instanceof ApiRequestError && [400, 422].includes(error.status)) return [];
      throw error;
    },
  );
  if (risks.length === 0) return true;
  const warning = risks.join(" ");
  return await ask({ title: `Change ${app.id}?`, text: "After this change:", warning, yes: "Change anyway" });
}
