import { expect, test } from "vitest";
import { readRegistryStatus } from "../../../../src/cluster/probe/host/registry-status.ts";
import { app, type ClusterOverrides, diagnoseCluster } from "../../operations/support/cluster-reports.ts";

const record = { format: 1, generation: 2, stores: ["s1", "s2"], agents: {}, keptImages: 10 };

/** A host whose probe printed these sections. */
function probed(changes: Record<string, string> = {}) {
  const sections = {
    registry: JSON.stringify(record),
    "registry-store": '{"tags": ["aa"]}',
    "registry-pull": "HTTP/1.1 200 OK",
    ...changes,
  };
  return { details: { registry: readRegistryStatus((name) => sections[name]) } };
}

const noImages = probed({ "registry-store": '{"tags": []}' });
const moved = JSON.stringify({ ...record, generation: 3, stores: ["s1", "old"] });

test.each<[string, ClusterOverrides["hosts"], string[]]>([
  ["a healthy registry", {}, []],
  ["a slow host", { s2: probed({ "registry-store": "", "registry-pull": "slow" }) }, []],
  [
    "a stopped registry",
    { s2: probed({ "registry-store": '{"error": "x"}' }) },
    ["the image registry on s2 is not running"],
  ],
  ["a dead host", { s2: "off" }, ["the image registry on s2 does not respond"]],
  [
    "a removed host",
    { s1: probed({ registry: moved }) },
    ["the image registry on old has left the inventory"],
  ],
  ["a single copy", { s2: noImages }, ["the image registry on s2 lacks the images of /web"]],
  ["no copy", { s1: noImages, s2: noImages }, ["the registry does not have the built image of /web"]],
  [
    "a stopped proxy",
    { s1: probed({ "registry-pull": "" }) },
    ["s1 cannot pull from the cluster's image registry"],
  ],
])(
  "doctor reports a faulty image registry or a missing image, but not a healthy or merely slow one (case: %s)",
  (_, hosts, texts) => {
    const found = diagnoseCluster({
      hosts: { s1: probed(), s2: probed(), ...hosts },
      apps: [app("/web", { builtTag: "aa" })],
    });
    const all = found.flatMap((one) => [one, ...one.follows]);
    expect(all.filter(({ kind }) => /^(registry|image)-/.test(kind)).map(({ what }) => what)).toEqual(texts);
  },
);
