/** What the names that match mean; the first that fits. `$1` is what the pattern took. */
export type Meanings = readonly (readonly [names: RegExp, type: "counter" | "gauge", help: string])[];

/** Numbers as Prometheus reads them: `master/tasks_running` of mesos becomes `mesos_master_tasks_running`. */
export const prometheusText = (
  owner: string,
  numbers: Readonly<Record<string, number>>,
  meanings: Meanings,
): string =>
  Object.entries(numbers)
    .map(([given, value]) => {
      const name = `${owner}_${given.replaceAll(/[^A-Za-z0-9_]/g, "_")}`;
      const [names, type, help] = meanings.find(([each]) => each.test(given)) ?? [];
      if (names === undefined || help === undefined) return `${name} ${value}\n`;
      const said = names.exec(given)?.[0].replace(names, help).replaceAll("_", " ");
      return `# HELP ${name} ${said}\n# TYPE ${name} ${type}\n${name} ${value}\n`;
    })
    .join("");
