/**
 * Path and query as they were written. `URL` does as browsers do: the backslash of `DOMAIN\joe` becomes a slash, and
 * quotes are escaped in what may be signed. It serves where a request's line cannot hold the address as it is.
 */
export function requestTarget(address: string): string {
  const { pathname, search } = new URL(address);
  const written = /^https?:\/\/[^\s/\\?#]+(\/[!"$-~]*)(?:#|$)/i.exec(address)?.[1];
  return written === undefined || written.endsWith("?") ? pathname + search : written;
}
