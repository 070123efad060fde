/** A routing problem: either an app has a setting that HAProxy cannot apply, or a fault keeps this node from serving. */
export interface Problem {
  /** Undefined if the problem is not specific to one app. */
  readonly app?: string | undefined;
  readonly what: string;
  /**
   * Set if this node cannot listen on the app's port. True means that another node may still serve the app, so it is a
   * cluster-wide problem only if all nodes report it.
   */
  readonly isOfThisNode?: boolean;
  /** The problem concerns the certificate of a preview. */
  readonly isOfPreview?: boolean;
  /** The prefix of `what` that is the same on every node, if node-specific details follow. */
  readonly matter?: string;
  /**
   * A port that HAProxy cannot bind: either one of HAProxy's own ports, such as the ingress port, or an app's port that
   * is bound on all addresses.
   */
  readonly port?: number | undefined;
  /** An instance's host name that this node cannot resolve. The app is not at fault. */
  readonly unknownHost?: string;
  /** The bridge cannot get the app list from Marathon. */
  readonly lacksMarathon?: boolean;
  /** The command that reloads HAProxy fails. */
  readonly cannotReload?: boolean;
  /** HAProxy gets no instance updates, even for the apps that it already serves. */
  readonly followsNothing?: boolean;
  /** True if the ports of an internal app may be reachable from outside the cluster. */
  readonly isExposed?: boolean;
  /** The problem concerns DNS names or VIPs, not the ingress or service ports. */
  readonly isOfNames?: boolean;
  /** Milliseconds since the epoch. */
  readonly since?: number | undefined;
}

/** Creates a problem that is not specific to one app, with this node's details. */
export const nodeProblem = (matter: string, details: string | undefined): Problem =>
  details === undefined ? { what: matter } : { what: `${matter}: ${details}`, matter };

export const problemLine = ({ app, what }: Problem): string =>
  app === undefined ? what : `app "${app}": ${what}`;

const maxQuotedCharacters = 100;

/** Quotes and truncates app-supplied text for a log line. */
export function quoteForLog(value: string): string {
  const text = JSON.stringify(value);
  return text.length <= maxQuotedCharacters ? text : `${text.slice(0, maxQuotedCharacters)}…"`;
}
