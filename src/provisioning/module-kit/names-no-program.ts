/** `auto`, `auto_silent` and their kin, as an interpreter: the host's own is to be found. */
export const namesNoProgram = (interpreter: string): boolean => /^auto(?:_|$)/.test(interpreter);
