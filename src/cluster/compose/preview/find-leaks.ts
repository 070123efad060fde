/** Finds what would still let a translated preview act as production. Pure. */
import { isIPv4 } from "node:net";
import type { Comparison } from "../../client/previews.ts";
import type { Project } from "../project.ts";
import type { Facts, Problem } from "../translation.ts";
import { previewSettingsOf } from "./detach-services.ts";
import { mapTexts, type PlacedText, uploadedTexts } from "./map-texts.ts";
import { addressesIn, isServedBy, vipSuffix } from "./preview-hosts.ts";
import type { PreviewTranslation } from "./translate-preview.ts";

/** Returns the variables that a preview gets, with an empty `key`, and then all its texts. */
export function textsOf(
  { project, replaced }: PreviewTranslation,
  paths: Facts["paths"],
  variables: Project["variables"],
): readonly PlacedText[] {
  const texts = [...uploadedTexts(project, paths)];
  mapTexts(project, paths, (text, place) => {
    if (place.key !== "") texts.push({ ...place, text });
    return text;
  });
  const used = Object.entries(variables).filter(
    ([, value]) => value && !replaced.includes(value) && texts.some(({ text }) => text.includes(value)),
  );
  return [...used.map(([name, text]) => ({ key: "", name, text })), ...texts];
}

export const variablesFix = (id: string, name = "NAME"): string =>
  `run provision env set ${id.replace(/(?<=^\/[^/]+\/[^/]+)\/.*/, "")} ${name}=VALUE, or pass a file with --env-file`;

const sharedOf = ({ model }: Project): readonly string[] => previewSettingsOf(model, "project").shared ?? [];

/** `matches` has the numbers of production's secrets in each text. */
export function secretLeaks(
  { id, project }: PreviewTranslation,
  texts: readonly PlacedText[],
  { matches }: Comparison,
): readonly Problem[] {
  const shared = sharedOf(project);
  const settled = new Set(texts.flatMap(({ name }, at) => (shared.includes(name) && matches[at]) || []));
  const reported = new Set<number>();
  return texts.flatMap(({ service, key, name }, at): Problem[] => {
    const found = (matches[at] ?? []).filter((one) => !settled.has(one) && !reported.has(one));
    if (found.length === 0) return [];
    if (key === "") for (const one of found) reported.add(one);
    const own = key === "" ? variablesFix(id, name) : `take it from a variable, and ${variablesFix(id)}`;
    const share = name && `. To use production's, list ${name} in x-provision.preview.shared`;
    const text = `${name || "it"} has a secret value of production. For the preview's own, ${own}${share}`;
    return [{ severity: "error", service, key, text }];
  });
}

/** `machines` are the names of the cluster's hosts, on which production's published ports are open. */
export function addressLeaks(
  { project, endpoints, productionHosts }: PreviewTranslation,
  texts: readonly PlacedText[],
  production: Comparison & { readonly machines: readonly string[]; readonly ingressPort: number },
): readonly Problem[] {
  const [shared, own] = [sharedOf(project), endpoints.flatMap(({ hosts }) => hosts)];
  const leakOf = (host: string, port: number | undefined): string | undefined => {
    if (own.includes(host))
      return port === undefined || [80, 443, production.ingressPort].includes(port)
        ? undefined
        : `port ${port} of ${host} does not lead to the preview; remove the port, or use the service's name and its container's port`;
    if (shared.includes(host)) return undefined;
    const allow = `. To allow it, list ${host} in x-provision.preview.shared`;
    if (isServedBy([...production.hosts, ...productionHosts], host) || vipSuffix(project).test(host))
      return `${host} leads to production; use a name from this file's x-provision.hosts, in a variable, a command or configs, where a preview replaces it${allow}`;
    // Any address may be one of the cluster's.
    const isCluster = production.machines.includes(host) || (isIPv4(host) && !/^(?:127|0)\./.test(host));
    return isCluster && production.ports.includes(port ?? 0)
      ? `${host}:${port} is a published port of production; use the service's name and its container's port${allow}`
      : undefined;
  };
  return texts.flatMap(({ service, key, name, text }) => {
    // As in API_HOST and API_PORT.
    const portKey = key.replace(/HOST(?:NAME)?$/, "PORT");
    const paired =
      portKey === key ? undefined : texts.find((one) => one.service === service && one.key === portKey);
    const found =
      key === "" ? [] : addressesIn(paired && /^\d+$/.test(paired.text) ? `${text}:${paired.text}` : text);
    const leaks = new Set(found.flatMap(({ host, port }) => leakOf(host, port) ?? []));
    const file = key === "volumes" ? `${name}: ` : "";
    return [...leaks].map((leak): Problem => ({ severity: "error", service, key, text: file + leak }));
  });
}
