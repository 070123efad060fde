/** What sh and Jinja both take as the name of a variable. */
export const isPlainName = (name: string): boolean => /^[A-Za-z_]\w*$/.test(name);
