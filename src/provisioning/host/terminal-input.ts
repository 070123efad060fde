/**
 * Makes stdin a terminal at which nobody types. The master's side of a new one passes for that, and controls no process:
 * so no program is needed to serve it, and its end hangs up on nobody.
 */
export const terminalInputSh = "{ command exec <>/dev/ptmx; } 2>/dev/null; ";
