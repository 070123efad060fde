import { badUsage } from "../../options/parse-options.ts";

const pattern = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(?:(Z|UTC)|([+-]\d\d)(?::?(\d\d))?)?$/i;

/** Returns milliseconds since the epoch. A guessed zone would restore the wrong hour, so one is required. */
export function parseRestoreTime(text: string): number {
  const [, date, minute, second = ":00", utc, hours, minutes = "00"] = pattern.exec(text.trim()) ?? [];
  const time = Date.parse(`${date}T${minute}${second}${hours === undefined ? "Z" : `${hours}:${minutes}`}`);
  // Date.parse takes February 30 for a day in March.
  if (date === undefined || Number.isNaN(time) || !new Date(date).toISOString().startsWith(date))
    throw badUsage(`invalid time "${text}"`, undefined, '--time "2027-01-05 14:30:00 UTC"');
  if ((utc ?? hours) === undefined)
    throw badUsage(`the time "${text}" has no zone`, undefined, "add UTC, or an offset such as +01:00");
  return time;
}
