/** The app labels that describe a service on the routed network. Marathon, the agent and haproxy-bridge read them. */
import { parseBooleanLabel } from "./boolean-label.ts";
import { groupSuffixOf, vipOwnerOf } from "./vip-labels.ts";

/** The service's bare names, separated by commas. Each leads to all of its ports. */
export const serviceNamesLabel = "PROVISION_SERVICE_NAMES";
/** "dnsrr" resolves the names to the containers' own addresses. The default, "vip", resolves them to virtual ones. */
export const endpointModeLabel = "PROVISION_ENDPOINT_MODE";
/** The groups that may reach the app although projects are isolated, separated by commas. */
export const admitLabel = "PROVISION_ADMIT";
/** "true" lets the app's or job's containers reach link-local addresses, where clouds serve the host's credentials. */
export const linkLocalLabel = "PROVISION_LINK_LOCAL";
/** The Compose networks of the service that have a `name` of their own, by which another project could ask for them. */
export const namedNetworksLabel = "PROVISION_NAMED_NETWORKS";
/** In `admitLabel`, stands for every container of the cluster. */
export const everyGroup = "*";

type Labels = Readonly<Record<string, string>>;

const listIn = (labels: Labels, name: string): readonly string[] => labels[name]?.match(/[^,\s]+/g) ?? [];

export const serviceNamesOf = (labels: Labels): readonly string[] =>
  listIn(labels, serviceNamesLabel).map((name) => name.toLowerCase());

/** Returns the VIP names that stand for an app's service names: "db.shop" for "db" in /shop. */
export const serviceVipNamesOf = ({ id, labels }: { id: string; labels: Labels }): readonly string[] =>
  serviceNamesOf(labels).map((name) => `${name}${groupSuffixOf(vipOwnerOf(id))}`);

export const usesRealAddresses = (labels: Labels): boolean => labels[endpointModeLabel] === "dnsrr";

export const admittedGroupsOf = (labels: Labels): readonly string[] => listIn(labels, admitLabel);

export const namedNetworksOf = (labels: Labels): readonly string[] => listIn(labels, namedNetworksLabel);

export const usesLinkLocal = (labels: Labels): boolean =>
  parseBooleanLabel(labels[linkLocalLabel] ?? "") === true;

export const isAdmittable = (group: string): boolean =>
  group === everyGroup || /^(?:\/[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?)+$/.test(group);
