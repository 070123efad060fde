/**
 * A shell stands between the agent and whatever it starts. It hands on no variable whose name is none of a shell's
 * ("discovery.type"), and sets some by itself. Those pass it under other names, and `env` behind it gives them back their own:
 * it fills them in by itself, so that no value stands in the list of processes.
 */
import { isPlainName } from "../../../base/is-plain-name.ts";

interface Start {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** Of dash and bash, and the two that the supervisor's script uses. */
const shellsOwn = /^(_|IFS|PWD|OLDPWD|PPID|OPTIND|OPTARG|LINENO|RANDOM|SHLVL|PS[124]|go|code)$/;
const passes = (name: string): boolean => isPlainName(name) && !shellsOwn.test(name);

export function pastShell({ argv, env }: Start): Start {
  const variables = Object.entries(env);
  const wrapped = variables
    .filter(([name]) => !passes(name))
    .map(([name, value], index) => [`PROVISION_VARIABLE_${index}`, `${name}=${value}`] as const);
  if (wrapped.length === 0) return { argv, env };
  const words = [...wrapped.map(([name]) => `-u ${name}`), "--", ...wrapped.map(([name]) => `\${${name}}`)];
  // A program with a "=" in its path would be taken for one more variable.
  const program = argv[0]?.includes("=") === true ? ["/usr/bin/nice", "-n0", "--", ...argv] : argv;
  return {
    argv: ["/usr/bin/env", "-S", words.join(" "), ...program],
    env: Object.fromEntries([...variables.filter(([name]) => passes(name)), ...wrapped]),
  };
}
