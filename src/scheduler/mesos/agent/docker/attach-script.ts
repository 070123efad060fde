/**
 * Returns the text of attach.pl. Hosts have no source files, so bundle-program.ts replaces this module with one that
 * embeds the text.
 */
import { readSource } from "../../../../base/source-files.ts";

export const attachScript = (): string =>
  readSource("scheduler/mesos/agent/docker/attach.pl").replace(/^ *(?:#.*\n|\n)?/gm, "");
