/** The bare names of a group's services, as files for the group's dnsmasq instance. Pure. */
import { recordsText } from "./dns-records.ts";

interface BareRecord {
  readonly bare: string;
  readonly address: string;
}

/**
 * Returns the names and contents of one DNS server's files.
 *
 * A hosts file alone would leave AAAA queries to the upstream servers, which may fail them or know another host by that
 * name. So a second file declares each name local. It exempts the names below, because "app" and "dev" are also
 * top-level domains.
 */
export function groupFiles(
  file: string,
  records: readonly BareRecord[],
  comments: readonly string[] = [],
): [string, string][] {
  const servers = records.flatMap(({ bare }) => [`server=/${bare}/`, `server=/*.${bare}/#`]);
  const hosts = records.map(({ bare, address }) => `${address} ${bare}`);
  // The agent waits for the hosts file, so it comes last.
  return [
    [`${file}.servers`, recordsText(new Set(servers))],
    [`${file}.hosts`, recordsText([...comments, ...hosts])],
  ];
}
