import { homedir } from "node:os";

/** `~` and `~/…`, as a shell reads them. `~user` stays as it is. */
export const expandHome = (path: string, home = homedir()): string => path.replace(/^~(?=\/|$)/, () => home);
