/**
 * Predicts the problems that haproxy-bridge would report about an app's labels, so that Marathon can return them to the
 * client that submits the app.
 */

import { ignoredLabels, type LabeledApp, reportIgnoredLabels } from "./labels/ignored-labels.ts";
import { readPortSettings } from "./labels/port-labels.ts";

export { invalidProxyLabels } from "./labels/connection-labels.ts";

/** Returns one sentence per problem. */
export function labelProblems(app: LabeledApp): readonly string[] {
  const problems: string[] = [];
  const report = (problem: string): void => void problems.push(problem);
  reportIgnoredLabels(app, report);
  if (reportInvalidValues(app, report))
    report("HAProxy will not serve the app because a label that restricts access is invalid");
  return problems;
}

/**
 * Returns the problems that make Marathon reject an app: all but marathon-lb's unsupported labels, which a marathon-lb may
 * read. Without `checksPorts`, a label may lack its port or host name.
 */
export function mistakenProxyLabels(
  app: LabeledApp,
  checksPorts: boolean,
): readonly { readonly label?: string; readonly problem: string }[] {
  const invalid: string[] = [];
  reportInvalidValues(app, (problem) => invalid.push(problem));
  return [
    ...ignoredLabels(app)
      .filter(({ kind }) => kind === "unknown" || (kind === "unmet" && checksPorts))
      .map(({ label, why, fix }) => ({ label, problem: `has no effect: ${why}${fix ? `; ${fix}` : ""}` })),
    ...invalid.map((problem) => ({
      problem: `${problem}; docs/reference/haproxy-labels.md lists the values`,
    })),
  ];
}

/** Returns true if a label that restricts access is among them. */
function reportInvalidValues(app: LabeledApp, report: (problem: string) => void): boolean {
  // Skip the certificate labels: only the HAProxy hosts can tell whether a certificate file exists.
  const given = Object.entries(app.labels).filter(([name]) => !name.endsWith("_SSL_CERT"));
  const labels = Object.fromEntries(given);
  const named = new Set(given.flatMap(([name]) => /^HAPROXY_(0|[1-9]\d?)_/.exec(name)?.[1] ?? []));
  const settings = [...named]
    .map(Number)
    .filter((index) => index < app.ports.length)
    .map((index) => readPortSettings({ labels }, index, Number.POSITIVE_INFINITY, report));
  return settings.some(({ isTooOpen }) => isTooOpen);
}
