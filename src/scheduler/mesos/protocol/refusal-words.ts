/** Mesos' protocol has no codes for these refusals: frameworks tell them by the master's words, which are fixed. */

export const frameworkRemoved = "Framework has been removed";
export const saysFrameworkRemoved = (message: string): boolean => /has been removed/i.test(message);

export const unreadableCall = (problem: string): string =>
  `Failed to parse body into Scheduler::Call: ${problem}`;
/** The original has three verbs for it. Every other refusal of a call means that the subscription is void. */
export const saysUnreadableCall = (message: string): boolean =>
  /failed to (?:parse|convert|validate)/i.test(message);

/** Only the original says so: our master takes another principal. */
export const otherPrincipal = "Changing framework's principal is not allowed";
