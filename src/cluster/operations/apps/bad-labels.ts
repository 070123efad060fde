/** Labels that the hosts' bridges will not be able to read. Marathon takes any, and the deployment ends well. */
import { isJsonObject } from "../../../base/json.ts";
import { readPortWishes } from "../../../scheduler/discovery/port-labels.ts";
import { appsIn, type Said } from "./app-file.ts";

/** A sentence for each. */
export const badLabels = (said: readonly Said[]): readonly string[] =>
  said.flatMap(appsIn).flatMap(({ id, json }) => {
    // Whether a certificate is there, only the hosts know.
    const given = Object.entries(isJsonObject(json["labels"]) ? json["labels"] : {}).filter(
      ([name]) => !name.endsWith("_SSL_CERT"),
    );
    const labels = Object.fromEntries(given.map(([name, value]) => [name, String(value)]));
    const ports = new Set(given.flatMap(([name]) => /^HAPROXY_(\d+)_/.exec(name)?.[1] ?? []));
    const told: string[] = [];
    for (const port of ports) {
      const tell = (problem: string): void => void told.push(`${id}: ${problem}`);
      if (readPortWishes({ labels }, Number(port), Number.POSITIVE_INFINITY, tell).isTooOpen)
        tell("HAProxy will not serve it at all, as it would be open to more than it should");
    }
    return told;
  });
