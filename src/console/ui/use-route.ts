/** The route in the browser: followed, changed without a step of its history, and scrolled to where it was left. */
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Route, routeOf } from "./route.ts";

export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const look = (): void => setHash(location.hash);
    addEventListener("hashchange", look);
    return () => removeEventListener("hashchange", look);
  }, []);
  return routeOf(hash);
}

/** For what changes with each key that is pressed: no entry in the history. */
export function replaceRoute(link: string): void {
  history.replaceState(null, "", link);
  dispatchEvent(new HashChangeEvent("hashchange"));
}

const heights = new Map<string, number>();

/** Each page opens at its top, and again where it was left. */
export function useScrolling(page: string): void {
  useLayoutEffect(() => {
    history.scrollRestoration = "manual";
    scrollTo(0, heights.get(page) ?? 0);
    const note = (): void => void heights.set(page, scrollY);
    addEventListener("scroll", note, { passive: true });
    return () => removeEventListener("scroll", note);
  }, [page]);
}

/** By page: where the link leads that had the focus last. */
const lastLinks = new Map<string, string>();

/**
 * The link that led to a page went with the page before: the keys go on at the beginning of the new one, or at the link
 * by which that was left.
 */
export function useFocusOnArrival(page: string): void {
  const before = useRef(page);
  useLayoutEffect(() => {
    const main = document.querySelector("main");
    if (before.current !== page && main !== null && document.activeElement === document.body) {
      main.tabIndex = -1;
      main.focus({ preventScroll: true });
    }
    before.current = page;
    const note = ({ target }: FocusEvent): void => {
      if (target instanceof HTMLAnchorElement && target.closest("main")) lastLinks.set(page, target.href);
    };
    addEventListener("focusin", note);
    return () => removeEventListener("focusin", note);
  }, [page]);
  useEffect(() => {
    // A long list draws the rows that are in view only now.
    const drawn = setTimeout(() => {
      if (!document.activeElement?.matches("main")) return;
      const links = [...document.querySelectorAll<HTMLAnchorElement>("main a")];
      links.findLast(({ href }) => href === lastLinks.get(page))?.focus({ preventScroll: true });
    });
    return () => clearTimeout(drawn);
  }, [page]);
}
