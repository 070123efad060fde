/** Parses file modes: a string of octal digits, the number that YAML parses them to, or chmod's symbolic form. */
import type { JsonValue } from "../../../base/data/json.ts";
import { type ArgumentProblem, unexpectedValue } from "../arguments/argument-problem.ts";

export type Mode =
  | { readonly kind: "octal"; readonly bits: number }
  | { readonly kind: "symbolic"; readonly clauses: string }
  /** Keep the source file's mode. For copy and template. */
  | { readonly kind: "preserve" };

const symbolic = /^([ugoa]*[-+=]([rwxXst]*|[ugo]))+(,([ugoa]*[-+=]([rwxXst]*|[ugo]))+)*$/;

export function readMode(value: JsonValue): { readonly mode: Mode } | { readonly refused: ArgumentProblem } {
  if (typeof value === "number") return readNumericMode(value);
  if (typeof value !== "string") return { refused: unexpectedValue('a mode like "0644"', value) };
  if (value === "preserve") return { mode: { kind: "preserve" } };
  const digits = /^\s*(?:0o)?([0-7]{1,7})\s*$/.exec(value)?.[1];
  // Mask the file type bits of a mode as stat prints it, such as "100644".
  if (digits !== undefined) return { mode: { kind: "octal", bits: Number.parseInt(digits, 8) & 0o7777 } };
  const clauses = value.replace(/,$/, "");
  if (symbolic.test(clauses)) return { mode: { kind: "symbolic", clauses } };
  const refused = unexpectedValue('a mode like "0644" or "u=rw,g=r"', value);
  const details = `bad symbolic permission for mode: ${clauses.split(",").find((each) => !symbolic.test(each))}`;
  return { refused: { ...refused, ansibleMessage: "mode must be in octal or symbolic form", details } };
}

/**
 * True for a plausible mode: the owner can read, the owner has every permission that the group has, and the group has
 * every permission that other users have.
 */
function isPlausibleMode(bits: number): boolean {
  const [user, group, other] = [(bits >> 6) & 7, (bits >> 3) & 7, bits & 7];
  return bits <= 0o7777 && (user | group) === user && (group | other) === group && (user & 4) !== 0;
}

function readNumericMode(value: number): { readonly mode: Mode } | { readonly refused: ArgumentProblem } {
  const isMode = Number.isInteger(value) && value >= 0 && value <= 0o7777;
  return isMode
    ? { mode: { kind: "octal", bits: value } }
    : { refused: unexpectedValue('a mode like "0644"', value) };
}

/** Detects a missing leading zero. YAML parses `mode: 0644` as 420, but `mode: 644` is decimal and means 01204. */
export function isDecimalMode(value: JsonValue | undefined): value is number {
  if (typeof value !== "number" || value === 0o777) return false;
  const digits = String(value);
  return /^[0-7]{3,4}$/.test(digits) && isPlausibleMode(Number.parseInt(digits, 8));
}

/** Detects the opposite mistake: a template renders an unquoted 0644 as "420", which is then read as octal. */
export const isModeInDecimalDigits = (value: JsonValue | undefined): value is string =>
  typeof value === "string" &&
  /^[1-7](?!000)[0-7]{2,3}$/.test(value) &&
  isPlausibleMode(Number(value)) &&
  !isPlausibleMode(Number.parseInt(value, 8));

/** Parses permissions in the format of ls, such as drwxr-sr-t. */
export function parseLsPermissions(line: string): number {
  let bits = 0;
  for (const [index, letter] of [...line.slice(1, 10)].entries()) {
    const value = 0o400 >> index;
    if ("rwxst".includes(letter)) bits |= value;
    if ("sStT".includes(letter)) bits |= [0o4000, 0o2000, 0o1000][Math.floor(index / 3)] ?? 0;
  }
  return bits;
}

export const octalDigits = (bits: number): string => bits.toString(8).padStart(4, "0");

/** Formats a mode for chmod. GNU chmod clears a directory's setgid bit only if given five digits. */
export const chmodDigits = (bits: number): string => `0${octalDigits(bits)}`;

/** Formats a mode as in Ansible's results. */
export const formatResultMode = (bits: number): string => `0${bits.toString(8).padStart(3, "0")}`;

/** The umask assumed for new files. Modules cannot query the actual one. */
export const assumedUmask = 0o022;

export interface ModeBase {
  readonly bits: number;
  readonly isDirectory: boolean;
}

/** Applies `mode` to the current bits and returns the new ones. The caller must resolve "preserve" first. */
export function resolveMode(mode: Mode, base: ModeBase): number {
  if (mode.kind === "octal") return mode.bits;
  if (mode.kind === "preserve") return base.bits;
  return mode.clauses.split(",").reduce((bits, clause) => applyClause(clause, { ...base, bits }), base.bits);
}

function applyClause(clause: string, base: ModeBase): number {
  const who = /^[ugoa]*/.exec(clause)?.[0] ?? "";
  const operations = clause.slice(who.length).matchAll(/([-+=])([rwxXst]*|[ugo])(?=[-+=]|$)/g);
  let bits = base.bits;
  for (const [, operator = "=", letters = ""] of operations) {
    bits = applyOperation({ who, operator, letters }, { ...base, bits });
  }
  return bits;
}

interface Operation {
  readonly who: string;
  readonly operator: string;
  readonly letters: string;
}

const shifts: Readonly<Record<string, number>> = { u: 6, g: 3, o: 0 };

function applyOperation({ who, operator, letters }: Operation, base: ModeBase): number {
  const userClasses = who === "" || who.includes("a") ? "ugo" : who;
  const mask = who === "" ? ~assumedUmask : ~0;
  let wanted = 0;
  let cleared = 0;
  for (const userClass of userClasses) {
    const shift = shifts[userClass] ?? 0;
    wanted |= permissionBits(letters, base) << shift;
    cleared |= 7 << shift;
    if (letters.includes("s") && userClass === "u") wanted |= 0o4000;
    if (letters.includes("s") && userClass === "g") wanted |= 0o2000;
    if (userClass === "u") cleared |= 0o4000;
    if (userClass === "g") cleared |= 0o2000;
    if (userClass === "o") cleared |= 0o1000;
  }
  if (letters.includes("t") && userClasses.includes("o")) wanted |= 0o1000;
  wanted &= mask;
  if (operator === "+") return base.bits | wanted;
  if (operator === "-") return base.bits & ~wanted;
  return (base.bits & ~cleared) | wanted;
}

function permissionBits(letters: string, base: ModeBase): number {
  if (/^[ugo]$/.test(letters)) return (base.bits >> (shifts[letters] ?? 0)) & 7;
  let bits = 0;
  if (letters.includes("r")) bits |= 4;
  if (letters.includes("w")) bits |= 2;
  if (letters.includes("x")) bits |= 1;
  if (letters.includes("X") && (base.isDirectory || (base.bits & 0o111) !== 0)) bits |= 1;
  return bits;
}
