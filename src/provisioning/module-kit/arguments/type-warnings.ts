import { isJsonObject, type JsonValue } from "../../../base/data/json.ts";

/** Returns a warning if a value is accepted as in Ansible but is probably a mistake. */
export type ValueWarningCheck = (value: JsonValue) => string | undefined;

const stringConversionWarning: ValueWarningCheck = (value) => {
  if (Array.isArray(value))
    return 'is a list and is converted to a string: to run the task for each item, loop with "{{ item }}" here';
  return isJsonObject(value) ? "is a mapping and is converted to a string" : undefined;
};
export const warningChecksByKind: Readonly<Record<string, ValueWarningCheck>> = {
  text: stringConversionWarning,
  path: stringConversionWarning,
  "list of text": (value) =>
    Array.isArray(value) && value.includes(null)
      ? 'has an empty item, which becomes the string "None"'
      : undefined,
};
