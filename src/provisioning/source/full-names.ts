/** Names of modules and plugins, which may be written with their collection before them. */

/** `copy` of `ansible.builtin.copy` and of `ansible.legacy.copy`. Names of other collections stay. */
export const withoutBuiltin = (name: string): string => name.replace(/^ansible\.(?:builtin|legacy)\./, "");

/** `ufw` of `community.general.ufw`. */
export const lastName = (name: string): string => name.slice(name.lastIndexOf(".") + 1);

/** What errors call a module: one that is built in may have several names (`yum`, `dnf`), and the task knows one. */
export const calledAs = (module: string, written: string): string =>
  /^\w+$/.test(module) ? lastName(written) : module;
