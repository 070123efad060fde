/** An error as the system's calls throw it: `errno("ENOENT")`. */
export const errno = (code: string): Error => Object.assign(new Error(code), { code });
