import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

const file = join(import.meta.dirname, "../../../docs/reference/benchmarks-scheduler.md");

/** Replaces the sections of the benchmark page that have the same headings as those in `text`, and appends new ones. */
export async function writeSections(text: string): Promise<void> {
  const sections = [await readFile(file, "utf8"), text].flatMap((page) => page.split(/^(?=## )/m));
  const byHeading = new Map(sections.map((section) => [section.split("\n", 1)[0], section.trimEnd()]));
  await writeFile(file, `${[...byHeading.values()].join("\n\n")}\n`);
}
