/** Type and help text by metric name pattern. The first match wins. `$1` in the help is the pattern's first group. */
export type MetricHelp = readonly (readonly [names: RegExp, type: "counter" | "gauge", help: string])[];

/** Formats metrics for Prometheus. With owner mesos, `master/tasks_running` becomes `mesos_master_tasks_running`. */
export const prometheusText = (
  owner: string,
  numbers: Readonly<Record<string, number>>,
  helpTable: MetricHelp,
): string =>
  Object.entries(numbers)
    .map(([given, value]) => {
      const name = `${owner}_${given.replaceAll(/[^A-Za-z0-9_]/g, "_")}`;
      const [names, type, help] = helpTable.find(([each]) => each.test(given)) ?? [];
      if (names === undefined || help === undefined) return `${name} ${value}\n`;
      const helpText = names.exec(given)?.[0].replace(names, help).replaceAll("_", " ");
      return `# HELP ${name} ${helpText}\n# TYPE ${name} ${type}\n${name} ${value}\n`;
    })
    .join("");

export type MetricLabels = Readonly<Record<string, string | undefined>>;

export interface LabeledMetric {
  readonly name: string;
  readonly help: string;
  readonly samples: readonly (readonly [labels: MetricLabels, value: number])[];
}

const labelsText = (labels: MetricLabels): string =>
  Object.entries(labels)
    .flatMap(([name, value]) =>
      value === undefined ? [] : `${name}="${value.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`,
    )
    .join(",");

/** Formats metrics that have labels. A name that ends in `_total` is a counter. */
export const labeledMetricsText = (metrics: readonly LabeledMetric[]): string =>
  metrics
    .filter(({ samples }) => samples.length > 0)
    .flatMap(({ name, help, samples }) => [
      `# HELP ${name} ${help}\n# TYPE ${name} ${name.endsWith("_total") ? "counter" : "gauge"}\n`,
      ...samples.map(([labels, value]) => `${name}{${labelsText(labels)}} ${value}\n`),
    ])
    .join("");
