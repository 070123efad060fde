import { closestMatch } from "../../../base/text/closest-match.ts";
import { quoteForLog } from "../problem.ts";
import type { ServedApp } from "../served-app.ts";
import { connectionLabels, hasSupportedLine } from "./connection-labels.ts";

/** Only the number of `ports` matters. */
export interface LabeledApp extends Pick<ServedApp, "labels"> {
  readonly ports: readonly unknown[];
}

/** The supported labels of a port. */
const supportedPortLabels: ReadonlySet<string> = new Set([
  "AUTH",
  "BACKEND_HEALTHCHECK_PORT_INDEX",
  "BACKEND_NETWORK_ALLOWED_ACL",
  "BACKEND_WEIGHT",
  "BALANCE",
  "BIND_ADDR",
  "ENABLED",
  "GROUP",
  "HTTP_BACKEND_PROXYPASS_PATH",
  "HTTP_BACKEND_REDIR",
  "HTTP_BACKEND_REVPROXY_PATH",
  "MODE",
  "PATH",
  "PORT",
  "REDIRECT_TO_HTTPS",
  "SSL_CERT",
  "STICKY",
  "USE_HSTS",
  "VHOST",
  ...connectionLabels,
]);

/** marathon-lb's labels that hold raw haproxy.cfg lines. */
const rawLineLabels = /_(HEAD|GLUE|OPTIONS|ALLOWED_ACL)$|^(MAP_)?HTTPS?_FRONTEND_|^BACKEND_REDIRECT_/;

/**
 * The maximum number of ignored labels to report per app. Nobody would read more, and reporting them would delay other
 * apps' routes.
 */
const maxReported = 20;

export interface IgnoredLabel {
  readonly label: string;
  readonly why: string;
  /** `unsupported` labels work with marathon-lb. `unmet` ones lack their port or host name. */
  readonly kind: "unsupported" | "unmet" | "unknown";
  readonly fix?: string;
}

/** Returns the labels that look like HAProxy labels but have no effect. */
export const ignoredLabels = (app: LabeledApp): readonly IgnoredLabel[] =>
  Object.keys(app.labels)
    .values()
    .filter((label) => /^haproxy_/i.test(label))
    .map((label) => ({ label, ...whyIgnored(label, app) }))
    .filter((one): one is IgnoredLabel => "why" in one)
    .take(maxReported)
    .toArray();

export function reportIgnoredLabels(app: LabeledApp, report: (problem: string) => void): void {
  for (const { label, why } of ignoredLabels(app))
    report(`label ${/^\w{1,80}$/.test(label) ? label : quoteForLog(label)} has no effect: ${why}`);
}

function whyIgnored(label: string, { labels, ports }: LabeledApp): Omit<IgnoredLabel, "label"> | undefined {
  if (label === "HAPROXY_GROUP") return undefined;
  const [, index = "0", name = ""] = /^HAPROXY_(0|[1-9]\d*)_(.+)$/.exec(label) ?? [];
  if (supportedPortLabels.has(name) || hasSupportedLine(name, labels[label] ?? "")) {
    if (Number(index) >= ports.length)
      return {
        kind: "unmet",
        why: `the app has ${ports.length === 1 ? "one port" : `${ports.length} ports`}`,
        fix:
          ports.length === 0
            ? "add a port, or remove the label"
            : "the number in the label counts them from 0",
      };
    const host = `HAPROXY_${index}_VHOST`;
    return name === "PATH" && !labels[host]?.trim() ? { kind: "unmet", why: `it needs ${host}` } : undefined;
  }
  if (label.startsWith("HAPROXY_DEPLOYMENT_") || label === "HAPROXY_APP_ID")
    return {
      kind: "unsupported",
      why: "marathon-lb's blue-green labels are unsupported; use a rolling deployment",
    };
  if (rawLineLabels.test(name))
    return {
      kind: "unsupported",
      why: "labels with raw haproxy.cfg lines are unsupported; use haproxy_template",
    };
  const near = closestMatch(label, [
    "HAPROXY_GROUP",
    ...[...supportedPortLabels].map((each) => `HAPROXY_${index}_${each}`),
  ]);
  return near === undefined
    ? { kind: "unknown", why: "unknown label", fix: "remove it" }
    : { kind: "unknown", why: `did you mean ${near}?` };
}
