import { isWithin } from "../../../scheduler/marathon/model/path-id.ts";
import { appsOf, type CheckContext } from "../check-context.ts";
import type { Finding } from "../finding.ts";

/** Turns the findings about previews into warnings, which do not affect the exit code. */
export function withPreviewWarnings(findings: readonly Finding[], context: CheckContext): readonly Finding[] {
  const previews = [...new Set(appsOf(context).flatMap(({ preview }) => preview ?? []))];
  return findings.map((finding) => {
    const { kind, subject = "" } = finding;
    // Besides an app or a group, the subject may be a job such as shop.backup, or a secret such as shop/key.
    const path = subject.startsWith("/")
      ? subject
      : `/${kind.startsWith("job-") ? subject.replaceAll(".", "/") : subject}`;
    return previews.some((id) => isWithin(path, id)) ? { ...finding, weight: "warning" } : finding;
  });
}
