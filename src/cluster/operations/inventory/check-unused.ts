/** Finds variables that look like cluster settings and have no effect. Pure. */
import { fileAndLine, ProvisionError } from "../../../base/errors/errors.ts";
import type { FoundVariable } from "./check-masters.ts";
import { settingsWithoutDefault } from "./check-settings.ts";
import { orListAsOwn } from "./own-names.ts";
import { settings, switchedSettings } from "./settings.ts";
import { suggestSetting } from "./suggest-setting.ts";

export interface VariablesToCheck {
  /** The variables of all cluster hosts. */
  readonly given: ReadonlyMap<string, FoundVariable>;
  /** The settings of the bundled roles in this run. */
  readonly offered: readonly string[];
  /** Those of `offered` whose switch is on, or that have none. */
  readonly inEffect: readonly string[];
  readonly isUsed: (name: string) => boolean;
}

export function checkUnusedVariables(check: VariablesToCheck): ProvisionError[] {
  return [...check.given].flatMap(([name, found]) => {
    const problem = Object.hasOwn(settings, name) ? missingSwitch(name, found, check) : typo(name, check);
    if (problem === undefined || check.isUsed(name)) return [];
    const { state, fix, setting } = problem;
    const { span } = found;
    // A span would show the line, and with it the secret.
    const isHidden = span !== undefined && settings[setting]?.isSecret === true;
    return new ProvisionError({
      code: "bad-setting",
      action: isHidden ? `use ${name} at ${fileAndLine(span)}` : `use ${name}`,
      state,
      span: isHidden ? undefined : span,
      fix: orListAsOwn(fix, name),
    });
  });
}

/** Settings that no role gives a default. */
export const otherSettings = [
  ...settingsWithoutDefault,
  "allow_even_masters",
  "marathon_public_api_host",
  "scheduler_runtimes",
];

function typo(name: string, { inEffect }: VariablesToCheck) {
  const known = [...inEffect, ...otherSettings];
  const setting = known.includes(name) ? undefined : suggestSetting(name, known);
  return setting === undefined
    ? undefined
    : { setting, state: "no cluster role reads this variable", fix: `rename it to ${setting}` };
}

/** A switch that is turned off explicitly is no mistake: its settings are kept for later. */
function missingSwitch(setting: string, { value }: FoundVariable, { given, offered }: VariablesToCheck) {
  const [name] = Object.entries(switchedSettings).find(([, pattern]) => pattern.test(setting)) ?? [];
  if (name === undefined || given.has(name) || !offered.includes(setting)) return undefined;
  // A cluster has backups without their switch.
  if (setting.startsWith("backup_") || !settings[setting]?.accepts(value)) return undefined;
  const fix = `set ${name} to true, or to false to leave it off`;
  return { setting, state: `it has no effect without ${name}`, fix };
}
