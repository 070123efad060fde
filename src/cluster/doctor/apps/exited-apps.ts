/** Finds apps that have failed and that Marathon does not start again by itself. */
import { appText } from "../../../scheduler/marathon/monitoring/problems/app-text.ts";
import type { AppView } from "../../probe/daemons/marathon-view.ts";
import type { CheckContext } from "../check-context.ts";
import type { Finding } from "../finding.ts";
import { quoteUntrustedName } from "../untrusted-values.ts";

export function exitedFinding(app: AppView, { type }: CheckContext): Finding | undefined {
  const { id, exits = [], wanted, instances, lastFailure } = app;
  if (app.deployingSince !== undefined) return undefined;
  const failed = exits.findLast(({ isCompleted }) => !isCompleted);
  const common = { kind: "app-exited", weight: "failure", subject: id } as const;
  if (failed !== undefined)
    return { ...common, since: failed.at, ...appText.exited(id, failed.message, { type }) };
  if (app.runsToCompletion !== true || wanted === 0 || instances.length > 0) return undefined;
  return {
    ...common,
    since: lastFailure?.at,
    what: `app ${id} has not run to completion${lastFailure === undefined ? "" : `: ${lastFailure.message || lastFailure.state}`}`,
    why: "it runs only during a deployment, and its last one failed or was canceled",
    fix: `${type(`app logs ${quoteUntrustedName(id)}`)}  # shows the error; then run ${type("app deploy FILE")}`,
  };
}
