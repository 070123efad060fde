/**
 * ZooKeeper servers that came back empty, and were enough for a quorum of their own. The one that still has the data refuses
 * to follow them, until they have had as many elections as it has seen: then it gives its data up for theirs.
 */
import { type Finding, listed } from "../finding.ts";
import { type Around, type DetailedHost, detailed, isYoung } from "./around.ts";

const epochOf = ({ details }: DetailedHost): number => details.ensemble?.epoch ?? Number.NaN;
const names = (hosts: readonly DetailedHost[]): readonly string[] => hosts.map(({ host }) => host);

export function strandedDataFindings(around: Around): readonly Finding[] {
  const { report, quorum, type } = around;
  const hosts = detailed(around);
  const empty = hosts.filter(({ host }) => quorum.serving.includes(host));
  if (empty.length < quorum.needed) return [];
  // Hosts are not read at the same moment: one that is just being restarted may have seen an election in between.
  const isSettled = ({ services }: DetailedHost): boolean =>
    services.some(
      ({ service, since }) => service === "zookeeper" && !isYoung({ startedAt: since }, report.at),
    );
  const keepers = hosts.filter(
    (each) =>
      quorum.idle.includes(each.host) &&
      isSettled(each) &&
      each.details.ensemble?.damage === undefined &&
      empty.every((one) => epochOf(one) < epochOf(each)),
  );
  const [keeper] = keepers;
  if (keeper === undefined) return [];
  const folder = keeper.details.ensemble?.dataFolder;
  const layAside = `-b -- sh -c 'systemctl stop zookeeper && cd ${folder} && mv version-2 anew-$(date +%s)'`;
  // No quorum without one that has the data: so that one leads.
  const first = [...keepers, ...empty.slice(0, quorum.needed - keepers.length)];
  return [
    {
      kind: "data-stranded",
      weight: "outage",
      host: keeper.host,
      what: `ZooKeeper on ${listed(names(empty))} has begun anew, and ${listed(names(keepers))} alone still has the data`,
      why: "the cluster runs without its apps, and after some more elections that data is given up too: restart nothing before this",
      fix: `${[
        type(`exec ${names(empty).join(",")}`, layAside),
        type(`start zookeeper -l ${names(first).join(",")}`),
        type("start zookeeper"),
      ].join(" && ")}  # what was stored since, by a restore too, is laid aside`,
    },
  ];
}
