/** Yes or no in a label `HAPROXY_…`: the bridge acts on it, and Marathon has to know what that will do. */
export function readFlag(value: string): boolean | undefined {
  const word = value.trim().toLowerCase();
  if (["true", "t", "yes", "y", "on", "1"].includes(word)) return true;
  return ["false", "f", "no", "n", "off", "0"].includes(word) ? false : undefined;
}
