/** The route in the URL hash, such as `#/apps?search=web`. It makes links, the back button and reloads work. */

export interface Route {
  /** The decoded path segments, without empty ones. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
}

export function routeOf(hash: string): Route {
  const [path = "", query = ""] = hash.replace(/^#/, "").split("?", 2);
  const parts = path
    .split("/")
    .filter((part) => part !== "")
    .map(decoded);
  return routeOfUpstreamLink(parts) ?? { parts, query: new URLSearchParams(query) };
}

/** Translates links to upstream Marathon's UI, which have the id in one segment: `#/apps/%2Fshop%2Fweb/configuration`. */
function routeOfUpstreamLink([page, id = "", tab = ""]: readonly string[]): Route | undefined {
  if (page === "deployments") return routeOf(linkTo(["apps"], { deployments: "open" }));
  if (page === "group") return routeOf(linkTo(["apps"], { search: id.replace(/\/?$/, "/") }));
  return page === "apps" && id.startsWith("/") ? routeOf(linkToApp(id, { tab })) : undefined;
}

const decoded = (part: string): string => {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
};

/** `linkTo(["apps", "a/b"], {tab: "x"})` → `#/apps/a%2Fb?tab=x`. Empty values are left out. */
export function linkTo(parts: readonly string[], query: Readonly<Record<string, string>> = {}): string {
  const queryString = new URLSearchParams(
    Object.entries(query).filter(([, value]) => value !== ""),
  ).toString();
  return `#/${parts.map(encodeURIComponent).join("/")}${queryString === "" ? "" : `?${queryString}`}`;
}

/** Links to `route` with some query parameters changed. */
export const linkWith = ({ parts, query }: Route, change: Readonly<Record<string, string>>): string =>
  linkTo(parts, { ...Object.fromEntries(query), ...change });

export const linkToApp = (id: string, query: Readonly<Record<string, string>> = {}): string =>
  linkTo(["app", ...id.split("/").filter(Boolean)], query);

/** Encodes an id for a request path. An id from the URL is untrusted: a `?` or `#` in it would address another app. */
export const encodeIdForPath = (id: string): string => id.split("/").map(encodeURIComponent).join("/");
