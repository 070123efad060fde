/** Where the visitor is: `#/apps?search=web`. Links, the back button and a reload work by it. */

export interface Place {
  /** Decoded, without empty ones. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
}

export function placeOf(hash: string): Place {
  const [path = "", query = ""] = hash.replace(/^#/, "").split("?", 2);
  const parts = path
    .split("/")
    .filter((part) => part !== "")
    .map(decoded);
  return ofOriginal(parts) ?? { parts, query: new URLSearchParams(query) };
}

/** Where links to the original's interface lead. They have an id in one part: `#/apps/%2Fshop%2Fweb/configuration`. */
function ofOriginal([page, id = "", tab = ""]: readonly string[]): Place | undefined {
  if (page === "deployments") return placeOf(linkTo(["apps"], { deployments: "open" }));
  if (page === "group") return placeOf(linkTo(["apps"], { search: id.replace(/\/?$/, "/") }));
  return page === "apps" && id.startsWith("/") ? placeOf(linkToApp(id, { tab })) : undefined;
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
