/** Ansible's truth of a value that stands for a flag: "yes", "on" and 1 are true. */
export const isTrue = (value: unknown): boolean =>
  value === true || value === 1 || (typeof value === "string" && /^(yes|true|on|1|y|t)$/i.test(value.trim()));

/** The texts that Ansible takes for false. It refuses those that are neither. */
export const saysFalse = (text: string): boolean => /^(no|false|off|0|n|f)$/i.test(text.trim());
