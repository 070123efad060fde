/** Where the visitor is: `#/apps?search=web`. Links, the back button and a reload work by it. */

export interface Route {
  /** Decoded, without empty ones. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
}

export function routeOf(hash: string): Route {
  const [path = "", query = ""] = hash.replace(/^#/, "").split("?", 2);
  const parts = path
    .split("/")
    .filter((part) => part !== "")
    .map(decoded);
  return ofOriginal(parts) ?? { parts, query: new URLSearchParams(query) };
}

/** Where links to the original's interface lead. They have an id in one part: `#/apps/%2Fshop%2Fweb/configuration`. */
function ofOriginal([page, id = "", tab = ""]: readonly string[]): Route | undefined {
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
  const said = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== "")).toString();
  return `#/${parts.map(encodeURIComponent).join("/")}${said === "" ? "" : `?${said}`}`;
}

export const linkToApp = (id: string, query: Readonly<Record<string, string>> = {}): string =>
  linkTo(["app", ...id.split("/").filter(Boolean)], query);

/** An id as the end of a request's path. One from the address is anybody's: a `?` or `#` in it would name another app. */
export const idInPath = (id: string): string => id.split("/").map(encodeURIComponent).join("/");
