/**
 * sh that clears up when its script ends, also by a signal: dash runs no EXIT trap then by itself. PIPE comes when it says
 * "Terminated" of its program, and who read that was ended with it. The last line of the script must be more than a
 * subshell, as `(…); exit` is: else bash 5.2 runs no EXIT trap after a signal.
 */
export const cleanUpSh = (command: string): string =>
  `trap '${command}' EXIT; trap 'exit 129' HUP; trap 'exit 130' INT; trap 'exit 141' PIPE; trap 'exit 143' TERM`;
