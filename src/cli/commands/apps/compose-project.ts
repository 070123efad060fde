/** Reads the Compose project that a command line names, and reports its problems. */
import { stripControls } from "../../../base/text/strip-controls.ts";
import type { Project } from "../../../cluster/compose/project.ts";
import { type ProjectRequest, readProject } from "../../../cluster/compose/read-project.ts";
import { problemText, type Translation, throwIfRejected } from "../../../cluster/compose/translation.ts";
import type { LocalContext } from "../marathon/marathon-command.ts";
import { composeFilesOf } from "./compose-files.ts";

export const readNamedProject = (call: LocalContext): Promise<Project> => readProject(projectRequestOf(call));

export const projectRequestOf = ({ words, options, io }: LocalContext): ProjectRequest => ({
  files: composeFilesOf({ words, options, io }),
  projectName: options.value("project-name"),
  profiles: options.all("profile"),
  envFiles: options.all("env-file"),
  cwd: io.cwd,
  env: io.env,
  signal: io.signal,
});

/** Prints each warning and note once, with all its services, and throws the errors. `printed` holds the warnings of earlier calls. */
export function reportProblems(
  { io }: LocalContext,
  project: Project,
  translation: Translation,
  printed = new Set<string>(),
): void {
  const warnings = translation.problems.filter(
    (problem) =>
      problem.severity !== "error" && !printed.has(problemText(problem)) && printed.add(problemText(problem)),
  );
  const alike = Map.groupBy(warnings, ({ service, key, text }) => `${service === undefined} ${key} ${text}`);
  for (const [first, ...others] of alike.values()) {
    const also = others.length === 0 ? "" : ` (also in ${others.map(({ service }) => service).join(", ")})`;
    if (first !== undefined) io.stderr(`${first.severity}: ${stripControls(problemText(first) + also)}\n`);
  }
  throwIfRejected(project, translation);
}
