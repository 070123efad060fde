import { dirname, join } from "node:path";
import type { Role } from "../provisioning/playbook/model.ts";

/** One of the toolkit's, and not somebody's of the same name. */
export const isOwnRole = (role: Role | undefined, packageRoot: string): boolean =>
  role !== undefined && dirname(role.dir) === join(packageRoot, "roles");
