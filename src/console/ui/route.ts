/** Where the visitor is: `#/apps?search=web`. Links, the back button and a reload work by it. */

export interface Place {
  /** Decoded, without empty ones. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
}

export function placeOf(hash: string): Place {
  const [path = "", query = ""] = hash.replace(/^#/, "").split("?", 2);
  return {
    parts: path
      .split("/")
      .filter((part) => part !== "")
      .map(decoded),
    query: new URLSearchParams(query),
  };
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
