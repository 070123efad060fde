/** Reads the labels that decide who reaches an app's port through HAProxy. `index` counts the app's ports. */

type Labels = Readonly<Record<string, unknown>>;

export const aclLabel = "BACKEND_NETWORK_ALLOWED_ACL";
/** As an ACL, it says that a port is open on purpose. */
export const everyAddress = "0.0.0.0/0";

/** Returns the value of `HAPROXY_index_name`, or "". */
export const portLabel = (labels: Labels, index: number, name: string): string =>
  String(labels[`HAPROXY_${index}_${name}`] ?? "").trim();

export const hasHostName = (labels: Labels, index: number): boolean =>
  portLabel(labels, index, "VHOST") !== "";

/** Whether the port has a password or an ACL. */
export const isRestrictedPort = (labels: Labels, index: number): boolean =>
  portLabel(labels, index, "AUTH") !== "" || !["", everyAddress].includes(portLabel(labels, index, aclLabel));
