/** Reduces a manifest to the names that a release's manual shows. Only those are promised. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Manifest } from "./manifest.ts";

export function readManual(root: string): string {
  const pages = globSync(["README.md", "docs/**/*.md", "roles/*/README.md"], {
    cwd: root,
    exclude: ["docs/internals"],
  });
  return pages.map((page) => readFileSync(join(root, page), "utf8")).join("\n");
}

export function documentedNames(manifest: Manifest, manual: string): Manifest {
  // Outside code, a field such as `state` is only an English word.
  const code = manual.match(/^```.*?^```|`[^`\n]+`/gms)?.join("\n") ?? "";
  const words = new Set([...(code.match(/[\w-]+/g) ?? []), ...(code.match(/\w+/g) ?? [])]);
  const isShown = (section: string, name: string): boolean => {
    if (section.startsWith("routes ")) return manual.includes(name.replace(/^\S+ |\/[:*].*/g, ""));
    if (section === "role handlers") return manual.includes(name);
    return (name.match(/[\w-]+/g) ?? []).every((word) => words.has(word));
  };
  return Object.fromEntries(
    Object.entries(manifest)
      .map(([section, names]) => [section, names.filter((name) => isShown(section, name))] as const)
      .filter(([section, names]) => names.length > 0 || words.has(section.split(" ").at(-1) ?? "")),
  );
}
