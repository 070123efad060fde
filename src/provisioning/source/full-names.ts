/** Names of modules and plugins, which may be written with their collection before them. */

/** `copy` of `ansible.builtin.copy` and of `ansible.legacy.copy`. Names of other collections stay. */
export const withoutBuiltin = (name: string): string => name.replace(/^ansible\.(?:builtin|legacy)\./, "");

/** `ufw` of `community.general.ufw`. */
export const lastName = (name: string): string => name.slice(name.lastIndexOf(".") + 1);
