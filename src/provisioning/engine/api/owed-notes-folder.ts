import { basename, dirname } from "node:path";

/** Where root's notes of handlers that are owed lie on a host. */
export const owedFolder = "/var/lib/provision/owed";

/** By which a note names its playbook: only a run of that one pays it. */
export const playbookKey = (file: string): string => `${basename(dirname(file))}/${basename(file)}`;
