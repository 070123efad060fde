/**
 * Finds settings that look right and do nothing. This is apart from `validateApp`, because earlier releases stored such
 * apps, and a rollback must restore them.
 */
import { isDeepStrictEqual } from "node:util";
import { closestMatch } from "../../../../base/text/closest-match.ts";
import { parseBooleanLabel } from "../../../boolean-label.ts";
import { mistakenProxyLabels } from "../../../haproxy-bridge/label-problems.ts";
import { hasInternalLabel, internalPortLabel } from "../../../internal-port-label.ts";
import { isPreviewApp } from "../../../preview-label.ts";
import { likelySchemeOf } from "../../../well-known-ports.ts";
import type { Violation } from "../api-error.ts";
import { type AppSpec, isInternal, needsRestart, portsOf, usesHostNetwork } from "../app.ts";
import { appLabels, isClusterLabel, isLabelInEnvironment } from "../cluster-labels.ts";
import { composeServiceOf } from "../compose-keys.ts";
import { violation, violations } from "./violation.ts";

/** Percentages start about here, and few instances use this many cores without reserving them. */
const minPercentLikeCpus = 10;
/** Suggesting a name is slow. */
const maxCheckedLabels = 20;

/**
 * Omits what the `stored` app has too, so that it can still be scaled and changed, and what one of its `versions` has, if
 * `app` restores that version.
 */
export function ineffectiveViolations(
  app: AppSpec,
  stored?: AppSpec,
  versions: readonly AppSpec[] = [],
): readonly Violation[] {
  const found = [...labelViolations(app), ...misplacedLabels(app), ...targetViolations(app)];
  if (found.length === 0 || stored === undefined) return found;
  const restored = versions.filter((one) => !needsRestart(one, app, true));
  const accepted = [stored, ...restored].flatMap((one) => ineffectiveViolations(one));
  return found.filter((one) => !accepted.some((other) => isDeepStrictEqual(one, other)));
}

function labelViolations(app: AppSpec): readonly Violation[] {
  // A preview loses some of its original's ports and host names.
  const proxy = mistakenProxyLabels({ labels: app.labels, ports: portsOf(app) }, !isPreviewApp(app));
  // `validateApp` rejects an unknown backup label.
  const unknown = Object.keys(app.labels).filter(
    (name) => /^provision_/i.test(name) && !appLabels.includes(name) && !name.startsWith("PROVISION_BACKUP"),
  );
  return [
    ...proxy.map(({ label, problem }) => violation(label ? `/labels/${label}` : "/labels", problem)),
    ...unknown.slice(0, maxCheckedLabels).map((name) => violation(`/labels/${name}`, whyUnknown(name, app))),
  ];
}

function whyUnknown(name: string, app: AppSpec): string {
  const meant = closestMatch(name, [...appLabels, internalPortLabel], 5);
  if (meant === undefined) return "unknown label; the prefix PROVISION_ is reserved, so rename or remove it";
  if (meant !== internalPortLabel) return `unknown label; did you mean ${meant}?`;
  return composeServiceOf(app) === undefined
    ? `${meant} is a label of a port; move it there, or set internal: true`
    : `${meant} closes nothing here; list the port under expose instead of ports`;
}

/** The Compose translation checks its own keys, and names them as they are written. */
function misplacedLabels(app: AppSpec): readonly Violation[] {
  if (composeServiceOf(app) !== undefined) return [];
  const move = (name: string): string =>
    `the cluster does not read ${name} here; move it to the app's labels`;
  const portsPath = usesHostNetwork(app) ? "/portDefinitions" : "/container/portMappings";
  const onPorts = portsOf(app).flatMap(({ labels }, index) =>
    Object.keys(labels)
      .filter((name) => isClusterLabel(name) && name !== internalPortLabel)
      .slice(0, maxCheckedLabels)
      .map((name) => {
        const isTypo = closestMatch(name, [internalPortLabel], 3) !== undefined;
        const text = isTypo ? `unknown label; did you mean ${internalPortLabel}?` : move(name);
        return violation(`${portsPath}(${index})/labels/${name}`, text);
      }),
  );
  const onNetworks = app.networks.flatMap(({ labels = {} }, index) =>
    violations(`/networks(${index})/labels`, Object.keys(labels).filter(isClusterLabel).map(move)),
  );
  const onContainer = (app.container?.docker?.parameters ?? []).flatMap(({ key, value }, index) => {
    const [name = ""] = value.split("=", 1);
    return key === "label" && isClusterLabel(name)
      ? violation(`/container/docker/parameters(${index})`, move(name))
      : [];
  });
  const inEnvironment = Object.keys(app.env)
    .filter((name) => isLabelInEnvironment(name) && !Object.hasOwn(app.labels, name))
    .map((name) => violation(`/env/${name}`, move(name)));
  return [...onPorts, ...onNetworks, ...onContainer, ...inEnvironment];
}

function targetViolations(app: AppSpec): readonly Violation[] {
  const { cpus = 0, requests } = app.autoscale ?? {};
  const found: Violation[] = [];
  // `validateApp` compares the target with a limit.
  if (cpus >= minPercentLikeCpus && cpus > app.cpus && typeof app.resourceLimits?.cpus !== "number") {
    const text = `got ${cpus}, but the target is in cores per instance, not in percent; write ${cpus / 100} for ${cpus}% of a core, or reserve ${cpus} CPUs`;
    found.push(violation("/autoscale/cpus", text));
  }
  const ports = portsOf(app);
  if (requests !== undefined && ports.length > 0 && !ports.some((_, index) => countsRequests(app, index))) {
    const text =
      "only HTTP requests through HAProxy count, and no public port is known to speak HTTP; use cpus, or if port n does speak it, set the label HAPROXY_n_MODE: http";
    found.push(violation("/autoscale/requests", text));
  }
  return found;
}

/** Whether HAProxy may serve the port in HTTP mode. */
function countsRequests(app: AppSpec, index: number): boolean {
  const ports = portsOf(app);
  const port = ports[index];
  const label = (name: string): string => app.labels[`HAPROXY_${index}_${name}`]?.trim().toLowerCase() ?? "";
  if (!port?.protocol.includes("tcp") || parseBooleanLabel(label("ENABLED")) === false) return false;
  if (label("VHOST") !== "") return true;
  if (label("MODE") !== "") return label("MODE") === "http";
  const hasHttpCheck = app.healthChecks.some(
    ({ protocol, portIndex = 0 }) => protocol.endsWith("HTTP") && portIndex === index,
  );
  if (hasHttpCheck || label("BACKEND_PROTOCOL") === "h2") return true;
  // The ingress routes to an app's first port, and the bridge probes each port of a Compose service.
  const isReached = index === 0 || composeServiceOf(app) !== undefined;
  const isPublic = !isInternal(app) && !hasInternalLabel(port);
  return isReached && isPublic && likelySchemeOf(port.containerPort ?? 0) === "http";
}
