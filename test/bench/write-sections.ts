import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** Replaces the sections of a reference page that have the same headings as those in `text`, and appends new ones. */
export async function writeSections(name: string, text: string): Promise<void> {
  const file = join(import.meta.dirname, "../../docs/reference", name);
  const sections = [await readFile(file, "utf8"), text].flatMap((page) => page.split(/^(?=## )/m));
  const byHeading = new Map(sections.map((section) => [section.split("\n", 1)[0], section.trimEnd()]));
  await writeFile(file, `${[...byHeading.values()].join("\n\n")}\n`);
}
