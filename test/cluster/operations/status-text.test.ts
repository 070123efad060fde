import { expect, test } from "vitest";
import { alignColumns, fittedTable, statusText } from "../../../src/cluster/operations/status-text.ts";
import { services } from "../../../src/cluster/services/services.ts";
import { agent, ago, app, reportOf } from "./support/cluster-reports.ts";
import { reportOfCase } from "./support/diagnose-case.ts";

const view = { services, isWhole: true, columns: 80, colour: false };

const unhealthyReport = reportOf({
  hosts: {
    m2: { services: { zookeeper: { state: "inactive" } } },
    m3: { zooKeeper: "none", services: { marathon: { state: "unhealthy" } } },
    s2: "off",
  },
  apps: [
    app("/shop/www", {
      running: 1,
      unhealthy: 1,
      waiting: { since: ago(300), delayedMs: 0, rejections: [], offers: 0 },
    }),
  ],
});

test("the status shows hosts, services, leaders, agents and apps", () => {
  expect(statusText(unhealthyReport, view)).toMatchInlineSnapshot(`
    "host  zk         master  marathon   agent  docker  proxy  bridge  fw  up
    m1    leader     leader  leader     -      -       ok     ok      ok  24h
    m2    stopped    ok      ok         -      -       ok     ok      ok  24h
    m3    no-quorum  ok      unhealthy  -      -       ok     ok      ok  24h
    s1    -          -       -          ok     ok      ok     ok      ok  24h
    s2    unreachable

    agent  CPUs allocated  memory allocated
    s1     1 of 2          500 of 2000 MB
    s2     1 of 2          500 of 2000 MB

    app        instances
    /shop/www  1 of 2     1 unhealthy, waiting for 5 min
    "
  `);
});

test("in a window with too few rows, the status keeps the host rows and says how many lines were omitted", () => {
  expect(statusText(unhealthyReport, { ...view, rows: 8 })).toMatch(
    /^host .*\n(?:[ms]\d .*\n){5}… 7 more lines\n$/,
  );
});

test("agents are listed in inventory order, with unknown ones last", () => {
  const report = reportOf({ mesos: { agents: ["other", "s2", "s1"].map((name) => agent(name)) } });
  expect(statusText(report, view)).toMatch(/\nagent .*\ns1 .*\ns2 .*\nother /);
});

test("long cloud host names are shortened to fit 80 columns", () => {
  const clouds = ["ec2-198-51-100-172", "ec2-198-51-100-173"].map(
    (name) => `${name}.compute-1.aws.example.com`,
  );
  const report = reportOf({});
  const hosts = report.hosts.map((host, n) => ({ ...host, host: clouds[n] ?? host.host }));
  const lines = statusText({ ...report, hosts }, view).split("\n");
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
});

test("a host whose probe was incomplete shows ? instead of appearing to have no services", () => {
  const [busy, ...others] = reportOf({}).hosts;
  if (busy?.details === undefined) throw new Error("no host");
  const hosts = [{ ...busy, services: [], details: { ...busy.details, isWhole: false } }, ...others];
  expect(statusText({ ...reportOf({}), hosts }, view)).toMatch(/^m1 +\? +\? .* 24h$/m);
});

test("a healthy cluster with DNS fits one table of 80 columns", () => {
  const report = reportOfCase({ has: "s1 dns" });
  const hosts = report.hosts.map((host) => ({ ...host, host: `host-${host.host}` }));
  expect(statusText({ ...report, hosts }, { ...view, isWhole: false })).toMatch(
    /^host .* dns .* up\n(.+\n){5}$/,
  );
});

test("a narrow window splits the services into stacked tables", () => {
  const text = statusText(unhealthyReport, { ...view, isWhole: false, columns: 40 });
  expect(Math.max(...text.split("\n").map(({ length }) => length))).toBeLessThanOrEqual(40);
  expect(text).toMatchInlineSnapshot(`
    "host  zk         master  marathon
    m1    leader     leader  leader
    m2    stopped    ok      ok
    m3    no-quorum  ok      unhealthy
    s1    -          -       -
    s2    unreachable

    host  agent  docker  proxy  bridge  fw
    m1    -      -       ok     ok      ok
    m2    -      -       ok     ok      ok
    m3    -      -       ok     ok      ok
    s1    ok     ok      ok     ok      ok
    s2    unreachable

    host  up
    m1    24h
    m2    24h
    m3    24h
    s1    24h
    s2    unreachable
    "
  `);
});

test.each([80, 40])("the status wraps the list of package versions to fit %d columns", (columns) => {
  const packages = {
    "docker.io": "27.5.1-0ubuntu3~24.04.2",
    haproxy: "2.8.5-1ubuntu3.4",
    zookeeper: "3.9.1-1build1+esm1",
  };
  const text = statusText(reportOf({ hosts: { m1: { details: { packages } } } }), { ...view, columns });
  expect(text.split("\n").filter(({ length }) => length > columns)).toEqual([]);
  expect(text).toContain("haproxy 2.8.5-1ubuntu3.4");
});

test("colors do not change the layout", () => {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: colours are control characters.
  const plain = statusText(unhealthyReport, { ...view, colour: true }).replaceAll(/\x1b\[\d+m/g, "");
  expect(plain).toBe(statusText(unhealthyReport, view));
});

test("line breaks in a table cell become spaces, and a run of 300,000 spaces is preserved", () => {
  const blanks = " ".repeat(300_000);
  expect(alignColumns([["a", `no \r\n\n  such file${blanks}.`]])).toEqual([`a  no such file${blanks}.`]);
});

test("healthy is green, starting is yellow, failed is red and absent is grey", () => {
  const waiting = { since: ago(300), delayedMs: 0, rejections: [], offers: 0 };
  const report = reportOf({
    hosts: { s1: { services: { docker: { state: "starting" }, haproxy: { state: "failed" } } } },
    apps: [app("/whole", { waiting }), app("/short", { running: 1 })],
  });
  const colours: Readonly<Record<string, string>> = {
    1: "bold",
    31: "red",
    32: "green",
    33: "yellow",
    90: "grey",
  };
  const rows = statusText(report, { ...view, colour: true, columns: 200 })
    // biome-ignore lint/suspicious/noControlCharactersInRegex: colours are control characters.
    .replaceAll(/\x1b\[(\d+)m(.*?)\x1b\[\d+m/g, (_, code, words) => words && `${colours[code]}(${words})`)
    .split("\n")
    .map((row) => row.replaceAll(/ +/g, " ").trim());
  expect([rows[0], rows[4], ...rows.slice(-3, -1)]).toEqual([
    "bold(host zookeeper master marathon agent docker haproxy bridge firewall up)",
    "s1 grey(-) grey(-) grey(-) green(ok) yellow(starting) red(failed) green(ok) green(ok) 24h",
    "/whole 2 of 2",
    "/short red(1 of 2)",
  ]);
});

/** A report with only agents, the first of which has a long name. */
const agentsOnlyReport = () => {
  const report = reportOf({});
  const hosts = report.hosts
    .slice(3)
    .map((host, n) => (n === 0 ? { ...host, host: "a-rather-long-name" } : host));
  return { ...report, hosts };
};
const tableOf = (more: object): readonly string[] =>
  statusText(agentsOnlyReport(), { ...view, ...more })
    .trimEnd()
    .split("\n");

test.each([
  [80, 65, 3],
  [55, 55, 3],
  [47, 47, 3],
  [46, 42, 7],
])(
  "at %i columns, host names are shortened to as few as eight characters before the table is split",
  (columns, widest, lines) => {
    const table = tableOf({ columns });
    expect([Math.max(...table.map(({ length }) => length)), table.length]).toEqual([widest, lines]);
  },
);

test("only services that some host has get a column", () => {
  expect(tableOf({})[0]).toMatch(/^host +agent {2}docker {2}haproxy {2}bridge {2}firewall {2}up$/);
});

test.each([
  [4, expect.stringMatching(/^s2 /)],
  [3, "… 2 more lines"],
  [1, "… 2 more lines"],
])("a window of %i rows reserves one for the cursor and always shows the header", (rows, last) => {
  expect(tableOf({ rows }).at(-1)).toEqual(last);
});

test("if an incomplete probe returned some of a host's services, the remaining services are shown as absent", () => {
  expect(statusText(reportOf({ hosts: { s1: { details: { isWhole: false } } } }), view)).toMatch(
    /^s1 +- +- +- +ok /m,
  );
});

test("a row that just fits keeps its alignment, and versions that just fit stay on one line", () => {
  expect([6, 5].map((columns) => fittedTable("a    b", columns))).toEqual(["a    b", "a  b"]);
  const report = reportOf({ hosts: { m1: { details: { packages: { haproxy: "2.8", zookeeper: "3.9" } } } } });
  const line = "haproxy 2.8, zookeeper 3.9";
  expect(statusText(report, { ...view, columns: line.length })).toContain(`\n${line}\n`);
});

test("all line breaks in a cell and all gaps in an overlong row are collapsed", () => {
  expect([alignColumns([["a\nb\nc"]]), fittedTable("a    b    c", 7)]).toEqual([["a b c"], "a  b  c"]);
});

test.each([
  ["observer", "follower"],
  ["standalone", "ok"],
  ["follower", "follower"],
  [undefined, "no-quorum"],
] as const)("a ZooKeeper that runs as %s is shown as %s", (zooKeeper, word) => {
  expect(statusText(reportOf({ hosts: { m2: { zooKeeper } } }), view)).toMatch(
    new RegExp(`^m2 +${word} `, "m"),
  );
});

test("each version of a package is listed once", () => {
  const having = (haproxy: string) => ({ details: { packages: { haproxy } } });
  expect(
    statusText(reportOf({ hosts: { m1: having("2.6"), m2: having("2.8"), m3: having("2.6") } }), view),
  ).toMatch(/\nhaproxy 2\.6, 2\.8\n$/);
});

test("wide app rows are wrapped for a terminal but not for a pipe", () => {
  const row = "/shop/www  1 of 2     1 unhealthy, waiting for 5 min";
  expect(
    [true, false].map((isTTY) => statusText(unhealthyReport, { ...view, columns: 40, isTTY }).includes(row)),
  ).toEqual([false, true]);
});

test("the status shows unresponsive and empty hosts, drained and lost agents, fractional CPUs and the daemon version", () => {
  const program = "/opt/provision/0123456789abcdef/bin/node";
  const report = reportOf({
    hosts: {
      m1: { services: { marathon: { program } } },
      m2: { trouble: { kind: "silent", said: "no sh" } },
    },
    mesos: {
      agents: [
        agent("s1", { isDeactivated: true, used: { cpus: 0.666, memMb: 1 } }),
        agent("s2", { isActive: false }),
      ],
    },
  });
  const hosts = report.hosts.map((each) => (each.host === "m3" ? { ...each, services: [] } : each));
  const lines = statusText({ ...report, hosts }, view)
    .replaceAll(/ +/g, " ")
    .split("\n");
  expect([...lines.slice(2, 4), ...lines.slice(8)]).toEqual([
    "m2 not responding",
    "m3 - - - - - - - - 24h",
    "s1 0.67 of 2 1 of 2000 MB deactivated",
    "s2 1 of 2 500 of 2000 MB disconnected",
    "",
    "daemons 0123456789abcdef",
    "",
  ]);
});
