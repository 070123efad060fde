/** Handles untrusted values from hosts and apps in commands that the user pastes into a shell on the controller. */
import { shellQuoteArgv } from "../../base/text/shell-quote.ts";

export { quoteUntrustedName } from "../../base/text/shell-quote.ts";

/** Wraps a script in `sh -c`. Values in the script must be quoted separately, for the host's shell. */
export const wrapInSh = (script: string): string => shellQuoteArgv(["sh", "-c", script]);

/**
 * Whether a host name or address is safe to use unquoted. Quoting would not help where the value ends up in a sed
 * script, /etc/hosts or a `task -a` template.
 */
export const isSafeHostToken = (nameOrAddress: string): boolean => /^[\w.:[\]-]+$/.test(nameOrAddress);
