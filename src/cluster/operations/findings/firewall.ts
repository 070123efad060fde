import { type Finding, there } from "../finding.ts";
import { type Around, detailed } from "./around.ts";

/** Hosts whose daemons answer everybody: the role firewall was told so, or never ran there. */
export const firewallFindings = (around: Around): readonly Finding[] =>
  detailed(around)
    .filter(({ services }) => services.length > 0)
    .filter(({ services }) => !services.some(({ service }) => service === "firewall"))
    .map(({ host }) => ({
      kind: "cluster-open",
      weight: "risk",
      host,
      what: `ZooKeeper, Mesos and Marathon on ${there} answer everybody`,
      why: "whoever reaches their ports runs commands as root on every host",
      fix: around.type("run", "--tags firewall -e cluster_access=closed"),
      after: [{ kind: "service-missing", host }],
    }));
