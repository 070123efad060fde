/** Python's `datetime` and `timedelta`, as `to_datetime` and `now()` return them. */

import type { JsonValue } from "../../../../base/data/json.ts";
import { ownEntry } from "../../../../base/data/own-entry.ts";
import {
  formatTime,
  formatUtcOffset,
  isoWeek,
  localZoneName,
  months,
  padNumber,
} from "../formatting/time-format.ts";
import { CalendarWeek, TimeTuple } from "./time-tuple.ts";
import { type CallArgs, Fault, float, isNumeric, PyObject, toNumber, type Value } from "./value.ts";

/** Python's ordinal of 1970-01-01. Day 1 is January 1 of the year 1. */
const daysBefore1970 = 719_163;

/** Converts `epochMs` to a naive datetime in local time or UTC. */
export function makeDateTime(epochMs: number, utc: boolean): DateTime {
  return new DateTime(epochMs + (utc ? 0 : localOffset(epochMs)) * 60_000);
}
const localOffset = (epochMs: number): number => 0 - new Date(epochMs).getTimezoneOffset();

/** Like `makeDateTime`, but with the time zone attached. */
export function makeZonedDateTime(epochMs: number, utc: boolean): DateTime {
  const offset = utc ? 0 : localOffset(epochMs);
  const name = (): string => (utc ? "GMT" : localZoneName(epochMs));
  return new YamlTimestamp(epochMs + offset * 60_000, offset, "datetime", name);
}

const fieldNames = ["year", "month", "day", "hour", "minute", "second", "microsecond"];
const isoLengths: Readonly<Record<string, number>> = { hours: 2, minutes: 5, seconds: 8, milliseconds: 12 };

export class DateTime extends PyObject {
  override readonly typeName: string = "datetime";
  /** The wall-clock time in milliseconds since the epoch, as if it were UTC. */
  readonly wallMs: number;
  /** Minutes east of UTC. Undefined for a naive datetime. */
  readonly offset: number | undefined;
  constructor(wallMs: number, offset?: number) {
    super();
    this.wallMs = wallMs;
    this.offset = offset;
  }
  get #date(): Date {
    return new Date(Math.floor(this.wallMs));
  }
  get #micro(): number {
    return Math.round((((this.wallMs % 1000) + 1000) % 1000) * 1000);
  }
  protected zoneName(): string {
    return "";
  }
  /** Position on the timeline in milliseconds, used to compare and subtract times. */
  get lineMs(): number {
    return this.wallMs;
  }
  get #epochMs(): number {
    if (this.offset !== undefined) return this.wallMs - this.offset * 60_000;
    const d = this.#date;
    const parts = [
      d.getUTCMonth(),
      d.getUTCDate(),
      d.getUTCHours(),
      d.getUTCMinutes(),
      d.getUTCSeconds(),
    ] as const;
    return new Date(d.getUTCFullYear(), ...parts).getTime() + this.#micro / 1000;
  }
  override attribute(name: string): Value | undefined {
    if (name === "tzinfo") return this.offset === undefined ? null : this.zoneName();
    const d = this.#date;
    const fields: Readonly<Record<string, number>> = {
      year: d.getUTCFullYear(),
      month: d.getUTCMonth() + 1,
      day: d.getUTCDate(),
      hour: d.getUTCHours(),
      minute: d.getUTCMinutes(),
      second: d.getUTCSeconds(),
      microsecond: this.#micro,
    };
    return ownEntry(fields, name);
  }
  #replaced({ args, kwargs }: CallArgs): DateTime {
    const field = (name: string): number => {
      const value = args[fieldNames.indexOf(name)] ?? kwargs.get(name) ?? this.attribute(name) ?? 0;
      if (!isNumeric(value)) throw new Fault(`replace() expects a number as ${name}`);
      return toNumber(value);
    };
    const time = ["hour", "minute", "second"].map(field);
    const wallMs = Date.UTC(field("year"), field("month") - 1, field("day"), ...time);
    const made = this.at(wallMs + field("microsecond") / 1000);
    const wrong = fieldNames.find((name) => made.attribute(name) !== field(name));
    if (wrong !== undefined) throw new Fault("replace() produces an invalid date");
    return kwargs.get("tzinfo") === null ? new DateTime(made.wallMs) : made;
  }
  #iso({ args, kwargs }: CallArgs): string {
    const [mark = kwargs.get("sep") ?? "T", timespec = kwargs.get("timespec") ?? "auto"] = args;
    const text = this.text().replace(" ", String(mark));
    const whole = this.format("%T.%f").slice(0, ownEntry(isoLengths, String(timespec)));
    return timespec === "auto" ? text : text.replace(/(?<=^.{11})[\d:.]+/, whole);
  }
  override method(name: string, { args, kwargs }: CallArgs): Value | undefined {
    const [first = null, second] = args;
    const weekday = (this.#date.getUTCDay() + 6) % 7;
    switch (name) {
      case "strftime":
        return this.format(String(first ?? kwargs.get("format") ?? ""));
      case "isoformat":
        return this.#iso({ args, kwargs });
      case "ctime":
        return this.format("%c");
      case "astimezone":
        return first === null ? makeZonedDateTime(this.#epochMs, false) : undefined;
      case "tzname":
        return this.attribute("tzinfo");
      case "utcoffset":
        return this.offset === undefined ? null : new TimeDelta(this.offset * 60_000);
      case "timestamp":
        return float(Math.round(this.#epochMs * 1000) / 1e6);
      case "weekday":
        return weekday;
      case "isoweekday":
        return weekday + 1;
      case "isocalendar": {
        const { year, week } = isoWeek(this.#date);
        return new CalendarWeek(year, week, weekday + 1);
      }
      case "replace":
        return this.#replaced({ args, kwargs });
      case "toordinal":
        return Math.floor(this.wallMs / 86_400_000) + daysBefore1970;
      case "fromordinal": {
        if (!isNumeric(first)) return undefined;
        const wallMs = (toNumber(first) - daysBefore1970) * 86_400_000;
        return this.typeName === "date" ? this.at(wallMs) : makeDateTime(wallMs, true);
      }
      case "fromtimestamp":
      case "utcfromtimestamp":
        return isNumeric(first) ? makeDateTime(toNumber(first) * 1000, name !== "fromtimestamp") : undefined;
      case "strptime":
        return parseDateTime(String(first), String(second));
      case "fromisoformat":
        return parseIsoTime(String(first));
      case "timetuple": {
        const fields = this.format("%Y %m %d %H %M %S").split(" ").map(Number);
        return new TimeTuple(...fields, weekday, Number(this.format("%j")), -1);
      }
      case "date":
        return parseYamlTimestamp(this.format("%Y-%m-%d"));
      case "time":
        return this.format("%H:%M:%S");
      default:
        return undefined;
    }
  }
  override binary(operator: string, other: Value): Value | undefined {
    if (other instanceof DateTime && operator === "-") return new TimeDelta(this.lineMs - other.lineMs);
    if (!(other instanceof TimeDelta)) return undefined;
    if (operator === "+" || operator === "r+") return this.at(this.wallMs + other.ms);
    return operator === "-" ? this.at(this.wallMs - other.ms) : undefined;
  }
  /** Returns another time in the same zone. */
  protected at(wallMs: number): DateTime {
    return new DateTime(wallMs, this.offset);
  }
  override compareTo(other: Value): number | undefined {
    return other instanceof DateTime ? this.lineMs - other.lineMs : undefined;
  }
  override equals(other: Value): boolean {
    return other instanceof DateTime && other.lineMs === this.lineMs;
  }
  override text(): string {
    return this.format(this.#micro === 0 ? "%F %T" : "%F %T.%f");
  }
  /** A time with a zone is shown as plain text, because Python's repr depends on which library created the zone. */
  override repr(): string {
    if (this.offset !== undefined) return this.text();
    const fields = fieldNames
      .slice(0, this.typeName === "date" ? 3 : undefined)
      .map((name) => this.attribute(name));
    while (fields.length > 5 && fields.at(-1) === 0) fields.pop();
    return `datetime.${this.typeName}(${fields.join(", ")})`;
  }
  override jsonText(): string {
    return this.text().replace(" ", "T");
  }
  override json(): JsonValue {
    return this.text();
  }

  format(pattern: string): string {
    const { offset } = this;
    const zoneName = (): string => this.zoneName();
    return formatTime(pattern, {
      wall: this.#date,
      micro: this.#micro,
      epochMs: this.#epochMs,
      offset,
      zoneName,
    });
  }
}
/**
 * A date or time that is unquoted in YAML, or was parsed with a zone. As in Ansible, `{{ value }}` renders it as a
 * string.
 */
export class YamlTimestamp extends DateTime {
  override readonly typeName: "date" | "datetime";
  readonly #zone: string;
  readonly #name: (() => string) | undefined;
  constructor(wallMs: number, zone: number | undefined, typeName: "date" | "datetime", name?: () => string) {
    super(wallMs, zone);
    this.#name = name;
    this.typeName = typeName;
    this.#zone = zone === undefined ? "" : formatUtcOffset(zone).replace(/(?=..$)/, ":");
  }
  protected override at(wallMs: number): DateTime {
    return new YamlTimestamp(wallMs, this.offset, this.typeName, this.#name);
  }
  protected override zoneName(): string {
    return this.#name?.() ?? (this.offset === undefined ? "" : `UTC${this.offset === 0 ? "" : this.#zone}`);
  }
  /** Times in different zones are ordered by the instant that they denote. */
  override get lineMs(): number {
    return this.wallMs - (this.offset ?? 0) * 60_000;
  }
  override text(): string {
    return this.typeName === "date" ? this.format("%Y-%m-%d") : super.text() + this.#zone;
  }
  /**
   * As a mapping key, a date equals its text. Plain data stores date keys as strings, and a lookup by date must still
   * find them.
   */
  override keyText(): string {
    return this.text();
  }
  override argument(): JsonValue {
    return this.jsonText();
  }
}

/**
 * Parses a timestamp that parse-yaml.ts accepts: 2026-01-15, 2026-01-15T10:00:00Z, 2026-01-15 10:00:00.5 +02:00.
 * Returns the string itself for an invalid date such as 0000-00-00.
 */
export function parseYamlTimestamp(text: string): YamlTimestamp | string {
  const fields = text
    .replace(/(?<=:\d\d:\d\d).*/, "")
    .split(/[-Tt:\s]+/)
    .map(Number);
  const [year = 0, month = 1, day = 1, hour = 0, minute = 0, second = 0] = fields;
  const [, fraction = "", zone] = /:\d\d:\d\d(?:\.(\d*))?\s*(\S*)$/.exec(text) ?? [];
  const wallMs = Date.UTC(year, month - 1, day, hour, minute, second) + Number(`0.${fraction}0`) * 1000;
  const read = new Date(wallMs).toISOString().split(/\D/).map(Number);
  if (fields.some((field, index) => field !== read[index])) return text;
  if (zone === undefined) return new YamlTimestamp(wallMs, undefined, "date");
  return new YamlTimestamp(wallMs, zone === "" ? undefined : parseUtcOffset(zone), "datetime");
}

function parseIsoTime(text: string): YamlTimestamp {
  const whole = text.replace(/^[\d-]{10}$/, "$&T00:00").replace(/^.{11}\d\d:\d\d(?!:)/, "$&:00");
  const time = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d/.test(whole) ? parseYamlTimestamp(whole) : whole;
  if (typeof time === "string") throw new Fault(`"${text}" is not an ISO 8601 time`);
  return time;
}

/** Parses a zone (Z, +2, -05:30, +0200) to minutes east of UTC. */
function parseUtcOffset(zone: string): number {
  const [, sign, hours = 0, minutes = 0] = /^([-+])(\d\d?):?(\d*)$/.exec(zone) ?? [];
  return (Number(hours) * 60 + Number(minutes)) * (sign === "-" ? -1 : 1);
}

export class TimeDelta extends PyObject {
  override readonly typeName = "timedelta";
  readonly ms: number;
  constructor(ms: number) {
    super();
    this.ms = Math.round(ms * 1000) / 1000;
  }
  override attribute(name: string): Value | undefined {
    if (name === "days") return Math.floor(this.ms / 86_400_000);
    if (name === "seconds")
      return Math.floor((this.ms - Math.floor(this.ms / 86_400_000) * 86_400_000) / 1000);
    return name === "microseconds" ? Math.round((((this.ms % 1000) + 1000) % 1000) * 1000) : undefined;
  }
  override method(name: string): Value | undefined {
    return name === "total_seconds" ? float(Math.round(this.ms * 1000) / 1e6) : undefined;
  }
  override binary(operator: string, other: Value): Value | undefined {
    if (other instanceof TimeDelta && operator === "+") return new TimeDelta(this.ms + other.ms);
    if (other instanceof TimeDelta && operator === "-") return new TimeDelta(this.ms - other.ms);
    if (other instanceof TimeDelta && other.ms !== 0 && operator.startsWith("/"))
      return operator === "/" ? float(this.ms / other.ms) : Math.floor(this.ms / other.ms);
    if (isNumeric(other) && toNumber(other) !== 0 && operator === "/")
      return new TimeDelta(this.ms / toNumber(other));
    if (other === 0 && operator === "r-") return new TimeDelta(-this.ms);
    return isNumeric(other) && /^r?\*$/.test(operator) ? new TimeDelta(this.ms * toNumber(other)) : undefined;
  }
  override compareTo(other: Value): number | undefined {
    return other instanceof TimeDelta ? this.ms - other.ms : undefined;
  }
  override truth(): boolean {
    return this.ms !== 0;
  }
  override equals(other: Value): boolean {
    return other instanceof TimeDelta && other.ms === this.ms;
  }
  override text(): string {
    const whole = Math.floor(this.ms / 86_400_000);
    const rest = this.ms - whole * 86_400_000;
    const time = `${Math.floor(rest / 3_600_000)}:${padNumber(Math.floor(rest / 60_000) % 60)}:${padNumber(Math.floor(rest / 1000) % 60)}`;
    const micro = rest % 1000 === 0 ? "" : `.${padNumber(Math.round((rest % 1000) * 1000), 6)}`;
    return `${whole === 0 ? "" : `${whole} day${Math.abs(whole) === 1 ? "" : "s"}, `}${time}${micro}`;
  }
}

/** Python's `strptime`, for the common directives. */
export function parseDateTime(text: string, pattern: string): DateTime {
  const names: string[] = [];
  const patterns: Readonly<Record<string, string>> = {
    Y: "(\\d{4})",
    m: "(1[0-2]|0?\\d)",
    d: " ?(\\d{1,2})",
    e: "\\s*(\\d{1,2})",
    H: "(\\d{1,2})",
    I: "(\\d{1,2})",
    M: "(\\d{1,2})",
    S: "(\\d{1,2})",
    f: "(\\d{1,6})",
    y: "(\\d{2})",
    b: "([A-Za-z]{3})",
    B: "([A-Za-z]+)",
    p: "([AaPp][Mm])",
    z: "([+-]\\d{2}:?\\d{2}|Z)",
    Z: "([A-Za-z]+)",
    j: "(\\d{1,3})",
    a: "([A-Za-z]{3})",
    A: "([A-Za-z]+)",
    s: "(\\d+)",
  };
  const full = pattern
    .replaceAll("%c", "%a %b %d %T %Y")
    .replaceAll("%x", "%D")
    .replaceAll("%X", "%T")
    .replaceAll("%T", "%H:%M:%S")
    .replaceAll("%F", "%Y-%m-%d")
    .replaceAll("%D", "%m/%d/%y");
  const source = full.replace(/%([\s\S])|\s+|[\s\S]/g, (part: string, letter?: string) => {
    if (letter === undefined) return part.trim() === "" ? "\\s+" : RegExp.escape(part);
    if (letter === "%") return "%";
    const found = patterns[letter];
    if (found === undefined) throw new Fault(`to_datetime does not support "%${letter}"`);
    names.push(letter);
    return found;
  });
  const match = new RegExp(`^${source}$`, "i").exec(text);
  if (match === null) throw new Fault(`"${text}" does not match the date format "${pattern}"`);
  const date = dateFrom(Object.fromEntries(names.map((name, index) => [name, match[index + 1] ?? ""])));
  if (date === undefined) throw new Fault(`"${text}", parsed as "${pattern}", is not a valid date`);
  return date;
}

/** Undefined for an invalid date such as February 30. */
function dateFrom(fields: Readonly<Record<string, string>>): DateTime | undefined {
  const number = (name: string, fallback: number): number =>
    fields[name] === undefined ? fallback : Number(fields[name]);
  if (fields.s !== undefined) return makeDateTime(number("s", 0) * 1000, false);
  const month = fields.B ?? fields.b;
  const monthIndex =
    month === undefined
      ? number("m", 1) - 1
      : months.findIndex((name) => name.toLowerCase().startsWith(month.toLowerCase()));
  const half = fields.p?.toLowerCase();
  const hour = fields.I === undefined ? number("H", 0) : (number("I", 12) % 12) + (half === "pm" ? 12 : 0);
  const short = number("y", 0);
  const year = fields.y === undefined ? number("Y", 1900) : short + (short < 69 ? 2000 : 1900);
  const ms = fields.f === undefined ? 0 : Number(fields.f.padEnd(6, "0")) / 1000;
  const [minute, second] = [number("M", 0), number("S", 0)];
  const wall = new Date(Date.UTC(1970, 0, 1, hour, minute, second));
  // `Date.UTC` would read the year 1 as 1901.
  if (fields.j === undefined) wall.setUTCFullYear(year, monthIndex, number("d", number("e", 1)));
  else wall.setUTCFullYear(year, 0, number("j", 1));
  if (hour > 23 || minute > 59 || second > 59) return undefined;
  if (fields.j === undefined && wall.getUTCMonth() !== monthIndex) return undefined;
  const wallMs = wall.getTime() + ms;
  return fields.z === undefined
    ? new DateTime(wallMs)
    : new YamlTimestamp(wallMs, parseUtcOffset(fields.z), "datetime");
}
