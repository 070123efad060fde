import { type Finding, there } from "../finding.ts";
import { type Around, ailmentsOf, detailed } from "./around.ts";

/** All runs on without journald, and the next fault leaves no word. */
export const journalFindings = (around: Around): readonly Finding[] =>
  detailed(around).flatMap(({ host, details: { journald } }): readonly Finding[] => {
    if (journald === undefined) return [];
    // What a daemon writes to was closed with the journald that it began with.
    const mend =
      journald === "frozen"
        ? "systemctl kill --signal=CONT systemd-journald"
        : "sh -c 'systemctl unmask systemd-journald; systemctl restart systemd-journald'  # a daemon that stays silent after it needs a restart";
    return [
      {
        kind: "logs-lost",
        weight: "risk",
        host,
        what: `journald on ${there} is ${journald}`,
        why: "nothing keeps what the daemons say there: provision logs shows nothing new",
        fix: around.type(`exec ${there}`, `-b -- ${mend}`),
        after: ailmentsOf(host),
      },
    ];
  });
