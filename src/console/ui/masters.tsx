/** Who leads and who stands by: the masters, and the servers of ZooKeeper that elect them. */
import { Empty, Lost, State, Table } from "./kit.tsx";
import { useLive } from "./live.ts";
import type { Masters, ZooKeeper } from "./mesos.ts";
import { number } from "./text.ts";

const everyMs = 5_000;

export function MasterRows() {
  const live = useLive<Masters>("/ui/mesos/masters", everyMs);
  const columns = [{ name: "Master" }, { name: "State" }, { name: "Address" }, { name: "Version" }];
  const rows = (live.value?.masters ?? []).map(({ hostname, host, port, version, leads }) => ({
    key: `${host}:${port}`,
    cells: [
      hostname ?? host,
      <State key="state" mood={leads ? "good" : "off"}>
        {leads ? "leads" : "stands by"}
      </State>,
      `${host}:${port}`,
      version,
    ],
  }));
  return (
    <>
      <Lost of={[live]} />
      {rows.length === 0 ? null : <Table label="Masters" columns={columns} rows={rows} />}
    </>
  );
}

/** A master tells this also while none leads, when it matters most. */
export function ZooKeeperRows() {
  const { value, error } = useLive<ZooKeeper>("/ui/mesos/zookeeper", everyMs);
  if (value === undefined || error !== undefined) return null;
  const columns = [
    { name: "Server" },
    { name: "State" },
    { name: "Nodes", isNumber: true },
    { name: "Connections", isNumber: true },
  ];
  const rows = value.servers.map(({ server, mode, nodes, connections, trouble }) => ({
    key: server,
    cells: [
      server,
      <State key="state" mood={mode === undefined ? "bad" : "good"}>
        {mode ?? trouble}
      </State>,
      nodes === undefined ? "" : number(nodes),
      connections === undefined ? "" : number(connections),
    ],
  }));
  return (
    <>
      <h2>ZooKeeper</h2>
      {rows.length === 0 ? (
        <Empty>None: this master is the only one.</Empty>
      ) : (
        <Table label="ZooKeeper" columns={columns} rows={rows} />
      )}
    </>
  );
}
