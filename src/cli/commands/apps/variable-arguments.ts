/** Parses the variables that `env set`, `env unset` and `app deploy` take. No error quotes a value. */
import { isMachineVariable } from "../../../cluster/compose/variables/overrides.ts";
import { badUsage } from "../../options/parse-options.ts";

function checkName(name: string): string {
  // A word that is no name may be a value that was typed after a space.
  if (!/^[A-Za-z_][\w.-]{0,127}$/.test(name) || name === "__proto__")
    throw badUsage(
      "invalid variable name",
      "a name has letters, digits and underscores, and does not start with a digit",
      "write NAME=VALUE without spaces around the =, or only NAME to unset it",
    );
  if (!isMachineVariable(name)) return name;
  throw badUsage(
    `${name} describes the machine that deploys, so the cluster does not store it`,
    undefined,
    `write the service's ${name} under environment in the Compose file`,
  );
}

export const parseNames = (words: readonly string[]): readonly string[] => [...new Set(words.map(checkName))];

/** A name without `=` has no value. */
export const parseAssignments = (words: readonly string[]): ReadonlyMap<string, string | undefined> =>
  new Map(
    words.map((word) => {
      const [name = "", ...value] = word.split("=");
      return [checkName(name), value.length === 0 ? undefined : value.join("=")];
    }),
  );
