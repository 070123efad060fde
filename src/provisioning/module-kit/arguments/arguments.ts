/**
 * The argument types of modules. Each accepts what Ansible accepts ("yes", "0644", a comma-separated list) and rejects
 * anything else with a message. Values are already rendered. `null` counts as omitted, unless the argument sets
 * `takesNull`.
 */

import { z } from "zod";
import type { JsonObject, JsonValue } from "../../../base/data/json.ts";
import { Float, isJsonObject, parseJsonData, pythonJson } from "../../../base/data/json.ts";
import { ownEntry } from "../../../base/data/own-entry.ts";
import { closestMatch } from "../../../base/text/closest-match.ts";
import { parseLiteralToJson } from "../../python-compat/literal.ts";
import { reprData } from "../../python-compat/repr.ts";
import { type Mode, readMode } from "../files/file-mode.ts";
import {
  type ArgumentProblem,
  InvalidArgumentError,
  invalidChoice,
  missingArgumentProblem,
  missingArgumentsMessage,
  requiredArgumentProblem,
  toZodIssue,
  typeMismatch,
  unexpectedValue,
} from "./argument-problem.ts";
import { type ValueWarningCheck, warningChecksByKind } from "./type-warnings.ts";

// Disable zod's parser compilation. A task's arguments are parsed only a few times, so compiling a parser per module
// would be slower (20 ms per run).
z.config({ jitless: true });

/** An argument's metadata, as shown in the docs. */
export interface ArgumentInfo {
  readonly about: string;
  readonly kind: string;
  readonly required: boolean;
  readonly default?: JsonValue;
  readonly aliases: readonly string[];
  readonly choices?: readonly string[];
  /** The value must never be displayed. */
  readonly secret?: boolean;
  /** Null is a valid value and does not count as omitted. */
  readonly takesNull?: boolean;
  readonly warnIf?: ValueWarningCheck | undefined;
}

type Read<T> = (value: JsonValue) => T;
interface CommonFieldOptions {
  readonly aliases?: readonly string[];
  readonly secret?: boolean;
  readonly takesNull?: boolean;
  readonly warnIf?: ValueWarningCheck;
  /** The message for a missing required argument, if Ansible's module has its own wording. */
  readonly whenMissing?: string;
  /** Treat an empty string as omitted, like Ansible's module. Roles often write `{{ x | default('') }}`. */
  readonly emptyIsNone?: boolean;
}
/** Declares one argument of a module. The argument is optional unless it is required or has a default. */
export interface ArgumentDeclarer<T> {
  (about: string, options: CommonFieldOptions & { readonly required: true }): z.ZodType<T>;
  (about: string, options: CommonFieldOptions & { readonly default: JsonValue }): z.ZodType<T>;
  (about: string, options?: CommonFieldOptions): z.ZodType<T | undefined>;
}
interface FieldOptions extends CommonFieldOptions {
  readonly required?: boolean;
  readonly default?: JsonValue;
}

type Issues = z.core.$ZodRawIssue[];

/**
 * An argument's metadata and parser. `defineArgs` calls `parse` directly, because parsing through a zod object would
 * take several times as long for every host and loop item.
 */
interface Field {
  readonly info: ArgumentInfo;
  parse(given: unknown, issues: Issues, name?: string): unknown;
}
const fields = new WeakMap<z.ZodType, Field>();

export function field<T>(kind: string, read: Read<T>, choices?: readonly string[]): ArgumentDeclarer<T> {
  const make = (about: string, options: FieldOptions = {}): z.ZodType<T | undefined> => {
    const info: ArgumentInfo = {
      about,
      kind,
      required: options.required ?? false,
      aliases: options.aliases ?? [],
      default: options.default,
      choices,
      secret: options.secret,
      takesNull: options.takesNull,
      warnIf: options.warnIf ?? warningChecksByKind[kind],
    };
    const parse = (given: unknown, issues: Issues, name?: string): T | undefined => {
      const isNone = given === undefined || (given === "" && options.emptyIsNone);
      const value = isNone ? options.default : (given as JsonValue);
      try {
        if (value !== undefined) return read(value);
        if (info.required)
          throw new InvalidArgumentError({
            ...missingArgumentProblem,
            ansibleMessage: options.whenMissing ?? missingArgumentProblem.ansibleMessage,
          });
      } catch (error) {
        if (!(error instanceof InvalidArgumentError)) throw error;
        issues.push({ ...toZodIssue(error), input: given, path: name === undefined ? [] : [name] });
      }
      return undefined;
    };
    const type = z.transform((given, { issues }) => parse(given, issues));
    fields.set(type, { info, parse });
    return type;
  };
  return make as ArgumentDeclarer<T>;
}

export function readText(value: JsonValue): string {
  if (typeof value === "string") return value;
  if (typeof value === "boolean") return value ? "True" : "False";
  return pythonJson(value);
}

function readPlainText(value: JsonValue): string {
  if (value === null) throw new InvalidArgumentError(unexpectedValue("text", value));
  return Array.isArray(value) || isJsonObject(value) ? reprData(value) : readText(value);
}

const trueWords = new Set(["yes", "on", "true", "1", "1.0", "y", "t"]);
const falseWords = new Set(["no", "off", "false", "0", "0.0", "n", "f"]);

export const isBooleanLike = (value: JsonValue): boolean =>
  [trueWords, falseWords].some((words) => words.has(String(value).trim().toLowerCase()));

export function readFlag(value: JsonValue): boolean {
  if (typeof value === "boolean") return value;
  const word = String(value).trim().toLowerCase();
  if (trueWords.has(word)) return true;
  if (falseWords.has(word)) return false;
  const near = closestMatch(word, ["true", "false"]) ?? "true or false";
  throw new InvalidArgumentError(typeMismatch("bool", "true or false", value, `write ${near}`));
}

function numberIn(value: JsonValue): JsonValue {
  if (value instanceof Float) return value.value;
  return typeof value === "string" && value.trim() !== "" ? Number(value) : value;
}

export function readInteger(value: JsonValue): number {
  const number = numberIn(value);
  if (typeof number !== "number" || !Number.isInteger(number)) {
    throw new InvalidArgumentError(typeMismatch("int", "an integer", value));
  }
  return number;
}

function readNumber(value: JsonValue): number {
  const number = numberIn(value);
  if (typeof number !== "number" || !Number.isFinite(number)) {
    throw new InvalidArgumentError(typeMismatch("float", "a number", value));
  }
  return number;
}

/** Accepts a list, a comma-separated string or a single scalar. */
function readItems(value: JsonValue): readonly JsonValue[] {
  if (Array.isArray(value)) return value as readonly JsonValue[];
  if (typeof value === "string") {
    const items = value.split(",").map((item) => item.trim());
    return items.length === 1 && items[0] === "" ? [] : items;
  }
  if (isJsonObject(value)) throw new InvalidArgumentError(unexpectedValue("a list", value));
  return [value];
}

/**
 * Matches each pair in `a=1, b="two words"`. Commas and spaces separate pairs, unless quoted or escaped with a
 * backslash.
 */
const pairPattern = /(?:\\.|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^,\s])+/gs;

const unquoted = (pair: string): string =>
  pair.replace(
    /\\(.)|(["'])((?:\\.|[^\\])*?)\2/gs,
    (_, escaped?: string, _quote?: string, inner = "") => escaped ?? String(inner).replace(/\\(.)/gs, "$1"),
  );

export function readMap(value: JsonValue): JsonObject {
  if (isJsonObject(value)) return value;
  if (typeof value === "string") {
    const text = value.trim();
    if (text.startsWith("{")) {
      try {
        const parsed = parseJsonData(text);
        if (isJsonObject(parsed)) return parsed;
      } catch {
        // Try a Python literal, as a template prints it: {'a': True}.
        const plain = parseLiteralToJson(text);
        if (isJsonObject(plain)) return plain;
        throw new InvalidArgumentError(unexpectedValue("a map", value));
      }
    }
    const pairs = (text.match(pairPattern) ?? []).map(unquoted);
    if (pairs.every((pair) => pair.includes("="))) {
      return Object.fromEntries(
        pairs.map((pair) => [pair.slice(0, pair.indexOf("=")), pair.slice(pair.indexOf("=") + 1)]),
      );
    }
  }
  throw new InvalidArgumentError(unexpectedValue("a map", value));
}

/**
 * Declares an Ansible argument that the built-in module does not support, with the reason. If Ansible is installed, its
 * module runs a task that uses the argument.
 */
export const unsupportedArg = (
  why: string,
  options: CommonFieldOptions & { readonly unless?: JsonValue } = {},
) =>
  field<undefined>("refused", (value) => {
    // Accept an empty value, which is typically a role's default and requests nothing.
    if (value === "" || (Array.isArray(value) && value.length === 0)) return undefined;
    if ((typeof options.unless === "boolean" ? readFlag(value) : value) === options.unless) return undefined;
    throw new InvalidArgumentError({ message: why, isForAnsible: true });
  })(`Handled by the installed Ansible's module. Without Ansible, it ${why}.`, options);

export const text: ArgumentDeclarer<string> = field("text", readPlainText);
/** A string, or data to serialize as JSON, as in copy's `content`. */
export const content: ArgumentDeclarer<string> = field("text or data", readText);
export function readPath(value: JsonValue): string {
  const given = readPlainText(value);
  if (given.includes("\0")) throw new InvalidArgumentError({ message: "has a NUL byte in a path" });
  return given;
}
export const path: ArgumentDeclarer<string> = field("path", readPath);
export const flag: ArgumentDeclarer<boolean> = field("bool", readFlag);
export const integerArg: ArgumentDeclarer<number> = field("int", readInteger);
export const decimal: ArgumentDeclarer<number> = field("number", readNumber);
export const readList = (value: JsonValue): readonly string[] =>
  readItems(value).map((item) => readPlainText(item ?? "None"));
export const list: ArgumentDeclarer<readonly string[]> = field("list of text", readList);
export const integerListArg: ArgumentDeclarer<readonly number[]> = field("list of int", (value) =>
  readItems(value).map(readInteger),
);
export const map: ArgumentDeclarer<JsonObject> = field("map", readMap);
export const raw: ArgumentDeclarer<JsonValue> = field("any", (value) => value);
export const items: ArgumentDeclarer<readonly JsonValue[]> = field("list", (value) =>
  Array.isArray(value) ? (value as readonly JsonValue[]) : [value],
);

/** A file mode: a string of octal digits, the number that YAML parses 0644 to, or a symbolic mode such as u=rw,g=r. */
export const mode: ArgumentDeclarer<Mode> = field("mode", modeIn);

function modeIn(value: JsonValue): Mode {
  const result = readMode(value);
  if ("refused" in result) throw new InvalidArgumentError(result.refused);
  return result.mode;
}

const isFlag = (value: JsonValue): boolean => /^(?:yes|no|true|false)$/i.test(String(value));

/**
 * A mode argument for directories. A boolean is ignored with a warning: many playbooks write `directory_mode: yes`,
 * assuming that it makes copy recursive.
 */
export const directoryMode = (about: string): z.ZodType<Mode | undefined> =>
  field("mode", (value) => (isFlag(value) ? undefined : modeIn(value)))(about, {
    emptyIsNone: true,
    warnIf: (value) => (isFlag(value) ? 'is ignored: it expects a mode like "0755"' : undefined),
  });

/**
 * One of a fixed set of strings. A YAML boolean matches a choice such as "yes" or "no". `old` maps legacy values to
 * current ones.
 */
export const choice = <const C extends readonly string[]>(
  choices: C,
  old: Readonly<Record<string, C[number]>> = {},
): ArgumentDeclarer<C[number]> =>
  field<C[number]>(
    "choice",
    (value) => {
      const word = normalizeBooleanChoice(choices, readPlainText(value));
      const found = choices.find((candidate) => candidate === word) ?? ownEntry(old, word);
      if (found === undefined) {
        throw new InvalidArgumentError(invalidChoice(choices, value));
      }
      return found;
    },
    choices,
  );

/**
 * The choices that the strings "True" and "False" can stand for. `upgrade=True` and `upgrade={{ flag }}` pass a boolean
 * as such a string.
 */
const booleanSpellings = { True: ["yes", "on", "true"], False: ["no", "off", "false"] };
const normalizeBooleanChoice = (choices: readonly string[], given: string): string =>
  ownEntry(booleanSpellings, given)?.find((word) => choices.includes(word)) ?? given;

type Shape = Readonly<Record<string, z.ZodType>>;
type ArgsOf<S extends Shape> = { readonly [K in keyof S]: z.infer<S[K]> };
const shapes = new WeakMap<z.ZodType, Shape>();
const lenientSchemas = new WeakSet<z.ZodType>();
export const ignoresUnknownArguments = (schema: z.ZodType): boolean => lenientSchemas.has(schema);

export interface Rules<Args> {
  /** Sets of mutually exclusive arguments. At most one argument of each set may be given. */
  readonly exclusive?: readonly (readonly (keyof Args & string)[])[];
  /** Sets of arguments. At least one argument of each set must be given. */
  readonly oneOf?: readonly (readonly (keyof Args & string)[])[];
  /** Unknown arguments only cause a warning, because Ansible's module ignores them. */
  readonly passesOver?: boolean;
  /** Any further validation. Returns the problem, if there is one. */
  readonly check?: (args: Args) => string | ArgumentProblem | undefined;
}

/** Builds a module's argument schema. It resolves aliases, rejects unknown arguments and enforces `rules`. */
export function defineArgs<S extends Shape>(shape: S, rules: Rules<ArgsOf<S>> = {}): z.ZodType<ArgsOf<S>> {
  const nameOf = new Map<string, string>();
  for (const [name, type] of Object.entries(shape)) {
    nameOf.set(name, name);
    for (const alias of argumentInfoOf(type).aliases) nameOf.set(alias, name);
  }
  const names = { nameOf, shape, passesOver: rules.passesOver === true };
  const declared = Object.entries(shape).map(([name, type]) => ({ name, parse: fieldOf(type).parse }));
  const blank = Object.fromEntries(declared.map(({ name }) => [name, undefined]));
  const schema = z.transform((input, { issues }): ArgsOf<S> => {
    if (!isJsonObject(input)) {
      issues.push({ code: "custom", message: "expects named arguments", input });
      return z.NEVER;
    }
    const given = byCanonicalName(input, names);
    const parsed: Record<string, unknown> = { ...blank };
    for (const { name, parse } of declared) {
      const value = parse(given.get(name), issues, name);
      if (value !== undefined) parsed[name] = value;
    }
    const args = parsed as ArgsOf<S>;
    const problems = issues.length === 0 ? ruleViolations(args, rules) : [];
    const keys = [...given.keys()].filter((name) => !nameOf.has(name));
    if (keys.length > 0) issues.push({ code: "unrecognized_keys", keys, input });
    for (const problem of problems) issues.push({ ...toZodIssue(problem), input });
    return args;
  });
  shapes.set(schema, shape);
  if (names.passesOver) lenientSchemas.add(schema);
  return schema;
}

interface Names {
  readonly nameOf: ReadonlyMap<string, string>;
  readonly shape: Shape;
  readonly passesOver: boolean;
}

/**
 * Returns the given arguments by canonical name. If an argument is given under both its name and an alias, the alias
 * wins.
 */
function byCanonicalName(
  given: JsonObject,
  { nameOf, shape, passesOver }: Names,
): ReadonlyMap<string, JsonValue> {
  const result = new Map<string, JsonValue>();
  for (const [key, value] of Object.entries(given)) {
    const name = nameOf.get(key) ?? key;
    const type = ownEntry(shape, name);
    if (value === null && (type === undefined || argumentInfoOf(type).takesNull !== true)) continue;
    if (type === undefined && passesOver) continue;
    if (key === name && result.get(name) !== undefined) continue;
    result.set(name, value);
  }
  return result;
}

function ruleViolations<Args>(args: Args, rules: Rules<Args>): ArgumentProblem[] {
  const given = (name: keyof Args) => args[name] !== undefined;
  const both = (rules.exclusive ?? [])
    .map((names) => names.filter(given))
    .filter((names) => names.length > 1)
    .map((names) => ({
      message: `only one of ${names.join(", ")} may be given`,
      fix: "keep one of them",
      ansibleMessage: `parameters are mutually exclusive: ${names.join("|")}`,
    }));
  const none = (rules.oneOf ?? [])
    .filter((names) => !names.some(given))
    .map((names) => {
      const [only = "", ...others] = names;
      const ansibleMessage = `one of the following is required: ${names.join(", ")}`;
      return others.length === 0
        ? requiredArgumentProblem(only, undefined, `${missingArgumentsMessage}: ${only}`)
        : { message: `one of ${names.join(", ")} is required`, ansibleMessage };
    });
  const other = rules.check?.(args) ?? [];
  return [...both, ...none, typeof other === "string" ? { message: other } : other].flat();
}

/** A schema that accepts any argument names, as set_fact does. */
export const anyArgs: z.ZodType<JsonObject> = z.custom<JsonObject>(isJsonObject, "expects named arguments");

function fieldOf(type: z.ZodType): Field {
  const found = fields.get(type);
  if (found === undefined) throw new Error("an argument was not made by module-kit/arguments/arguments.ts");
  return found;
}

export const argumentInfoOf = (type: z.ZodType): ArgumentInfo => fieldOf(type).info;

const stringKinds: ReadonlySet<string> = new Set(["text", "path", "choice", "mode", "list of text"]);

/** Returns the names and aliases of the arguments that expect strings. */
export function stringArgumentNames(schema: z.ZodType): ReadonlySet<string> {
  const cached = stringArgumentNamesCache.get(schema);
  if (cached !== undefined) return cached;
  const names = [...(argumentsOf(schema) ?? [])].flatMap(([name, { kind, aliases }]) =>
    stringKinds.has(kind) ? [name, ...aliases] : [],
  );
  const made = new Set(names);
  stringArgumentNamesCache.set(schema, made);
  return made;
}
const stringArgumentNamesCache = new WeakMap<z.ZodType, ReadonlySet<string>>();

/** Returns a schema's arguments, for the docs and the module name table. Undefined if the schema accepts any name. */
export function argumentsOf(args: z.ZodType): ReadonlyMap<string, ArgumentInfo> | undefined {
  const shape = shapes.get(args);
  if (shape === undefined) return undefined;
  return new Map(Object.entries(shape).map(([name, type]) => [name, argumentInfoOf(type)]));
}
