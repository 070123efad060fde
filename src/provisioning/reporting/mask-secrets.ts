/** Text from hosts and files as it may reach a terminal or a log: no control characters, no secrets. */

import { SecretMask } from "../../base/secret-mask.ts";

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what is taken out.
const escapes = /\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)?|[@-_])/g;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what is taken out.
const controls = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;

/** Newlines and tabs stay; everything else that moves a cursor or hides text goes. What overwrote a line follows it. */
export const stripControls = (text: string): string =>
  text.replaceAll(/\r\n?/g, "\n").replace(escapes, "").replace(controls, "");

/** What hosts and daemons say, as a line of JSON: a program reads all of it, and no terminal obeys any. */
export const jsonLine = (value: unknown): string =>
  `${JSON.stringify(value).replace(controls, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`)}\n`;

export type Masker = (text: string) => string;

/** For secrets that are all known beforehand. */
export const maskSecrets = (secrets: Iterable<string>): Masker => new SecretMask(new Set(secrets)).hide;
