import { withoutBuiltin } from "../source/full-names.ts";

/** The ways to become another user. How each is started stands in become-command.ts. */
const becomeMethods = ["sudo", "su"] as const;
export type BecomeMethod = (typeof becomeMethods)[number];
export const usualBecomeMethod: BecomeMethod = "sudo";

/** By its short name or its full one. */
export const becomeMethodNamed = (name: unknown): BecomeMethod | undefined =>
  becomeMethods.find((method) => method === withoutBuiltin(String(name)));

export const becomeMethodWords = becomeMethods.join(" or ");
