/** Virtual environments of Python: how one is made. */
import type { Refusal } from "../../../base/refusal.ts";
import type { Step } from "../../host/step.ts";
import { splitWords } from "../../python/split-words.ts";

/** $1 the Python that it gets, or nothing. */
const makeSh = `p=$1; shift; [ -n "$p" ] || p=$(command -v /usr/bin/python3 || echo python3)
if command -v virtualenv >/dev/null; then exec virtualenv -p "$p" "$@"; fi; exec "$p" -m venv "$@"`;

interface Environment {
  readonly path: string;
  /** What makes it. Undefined: virtualenv, or venv where that is missing. */
  readonly command: string | undefined;
  /** The Python that it was asked to have. */
  readonly python: string | undefined;
  /** Otherwise it gets this one. */
  readonly hostPython: string | undefined;
  readonly seesSystem: boolean;
  readonly cwd: string;
  readonly umask: string | undefined;
}

export function makeEnvironment(wanted: Environment): Step | Refusal {
  const { path, command, python, hostPython, seesSystem, cwd, umask } = wanted;
  const split = splitWords(command ?? "");
  if ("refused" in split)
    return { refused: `cannot read virtualenv_command: ${split.refused}`, fix: split.fix };
  const isVenv = /pyvenv|-m ?venv/.test(command ?? "");
  if (python !== undefined && isVenv)
    return {
      refused: "virtualenv_python is for virtualenv, not for venv",
      fix: `virtualenv_command: ${python} -m venv`,
    };
  const chosen = isVenv ? undefined : (python ?? hostPython);
  const maker =
    command === undefined
      ? ["sh", "-c", makeSh, "sh", chosen ?? ""]
      : [...split.words, ...(chosen === undefined ? [] : [`-p${chosen}`])];
  return {
    do: "run",
    why: `make the environment ${path}`,
    argv: [...maker, ...(seesSystem ? ["--system-site-packages"] : []), path],
    cwd,
    umask,
  };
}
