import { expect, test } from "vitest";
import { ContainerMetrics } from "../../../../../src/scheduler/mesos/agent/api/container-metrics.ts";
import { reservationRoleLabel } from "../../../../../src/scheduler/mesos/protocol/framework.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";

const marathon = { name: "marathon", labels: { labels: [{ key: reservationRoleLabel, value: "marathon" }] } };
const container = (id: string, seconds: number, { framework = marathon, name = "", megabytes = 1 } = {}) => ({
  id,
  framework,
  task: { name, task_id: { value: `shop_web.${id}` }, resources: parseResources("cpus:0.5;mem:64").toWire() },
  usage: { cpus_user_time_secs: seconds, cpus_system_time_secs: 0, mem_rss_bytes: megabytes * 2 ** 20 },
});
const samplesOf = (text: string, name: string) =>
  text.split("\n").filter((line) => line.startsWith(`mesos_containers_${name}{`));

test("an app's CPU counter starts at 0 and keeps the time of replaced containers", () => {
  const metrics = new ContainerMetrics();
  const readings = [[container("a", 900)], [container("a", 905), container("b", 1)], [container("b", 3)]];
  expect(readings.flatMap((containers) => samplesOf(metrics.text(containers), "cpu_seconds_total"))).toEqual(
    [0, 6, 8].map((total) => `mesos_containers_cpu_seconds_total{app="/shop/web"} ${total}`),
  );
});

test("containers are grouped by app, job or framework, whose names are escaped", () => {
  const text = new ContainerMetrics().text([
    container("a", 0, { megabytes: 2 }),
    container("b", 0),
    container("c", 0, { framework: { name: "metronome" }, name: "shop.report" }),
    container("d", 0, { framework: { name: 'x"} 1\nup{' } }),
  ]);
  expect(samplesOf(text, "memory_max_bytes")).toEqual([
    'mesos_containers_memory_max_bytes{app="/shop/web"} 2097152',
    'mesos_containers_memory_max_bytes{job_id="shop.report"} 1048576',
    'mesos_containers_memory_max_bytes{framework="x\\"} 1\\nup{"} 1048576',
  ]);
});
