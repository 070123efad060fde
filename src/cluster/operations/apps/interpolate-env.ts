/** Substitutes `${NAME}` and `${NAME:-default}` in an app file's values from the deploying user's environment. */
import { ErrorCollector, ProvisionError, type Span } from "../../../base/errors/errors.ts";
import type { Warn } from "../../../base/errors/warn.ts";
import { closestMatch } from "../../../base/text/closest-match.ts";
import type { MapNode, ScalarNode, SourceNode } from "../../../provisioning/parsing/node.ts";
import { parseYaml } from "../../../provisioning/parsing/parse-yaml.ts";
import { resolvePlainScalar } from "../../../provisioning/parsing/yaml-scalar.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Placeholders for the braces during YAML parsing, where `{` would start a map. They have the same length, so positions
 * stay correct.
 */
const [open, close] = ["\ue000", "\ue001"];
const maskBraces = (text: string): string =>
  text.replaceAll(/\$\{(\w+(?::?-[^\s,[\]{}]*)?)\}/g, `$$${open}$1${close}`);
const unmaskBraces = (text: string): string => text.replaceAll(open, "{").replaceAll(close, "}");

interface ReadOptions {
  readonly warn: Warn | undefined;
  /** Validates the document before variables are substituted. May throw. */
  check(node: SourceNode): void;
}

/**
 * Parses a document and substitutes its variables. Substitution follows parsing, so a variable cannot change the file's
 * structure.
 */
export function parseInterpolated(
  text: string,
  file: string,
  environment: Environment,
  { warn, check }: ReadOptions,
): SourceNode {
  const errors = new ErrorCollector();
  const node = withUnmaskedErrors(() => parseYaml(maskBraces(text), file, warn, { keysAreText: true }));
  withUnmaskedErrors(() => check(node));
  const filled = interpolateNode(node, { environment, errors, own: new Map(), isShell: false, warn });
  errors.throwIfAny();
  return filled;
}

function withUnmaskedErrors<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    const { code, action, why, fix, span } = error;
    throw new ProvisionError({
      code,
      action,
      state: unmaskBraces(error.state),
      why,
      fix,
      span: unmaskSpan(span),
    });
  }
}

const unmaskSpan = <S extends Span | undefined>(span: S): S =>
  span?.sourceLine === undefined ? span : { ...span, sourceLine: unmaskBraces(span.sourceLine) };

interface InterpolationContext {
  readonly environment: Environment;
  /** Variables that the app's tasks get from its own `env`, with their values. */
  readonly own: ReadonlyMap<string, SourceNode>;
  /** The value is part of `args`, which no shell expands unless `args` starts one. */
  readonly isArgument?: boolean;
  /** The value is part of `args` that start a shell, as in `[sh, -c, …]`. */
  readonly startsShell?: boolean;
  /** The value is a command for the task's shell. */
  readonly isShell: boolean;
  /** The value is an environment variable or a label. */
  readonly isText?: boolean;
  /**
   * The value belongs to an app that was exported from Marathon's API, so `$` is literal and nothing is substituted.
   */
  readonly isExported?: boolean;
  readonly errors: ErrorCollector;
  readonly warn: Warn | undefined;
}

const isShellOption = (node: SourceNode): boolean =>
  node.kind === "scalar" && /^-[a-z]*c$/.test(String(node.value));

function interpolateNode(node: SourceNode, context: InterpolationContext): SourceNode {
  const span = unmaskSpan(node.span);
  if (node.kind === "scalar") return interpolateScalar({ ...node, span }, context);
  if (node.kind === "list")
    return { ...node, span, items: node.items.map((item) => interpolateNode(item, context)) };
  if (
    context.isText !== true &&
    context.isExported !== true &&
    node.entries.some(({ key }) => key.value === "versionInfo")
  ) {
    // Drop `version` from an exported app, because Marathon would treat it as a request to roll back to that version.
    const entries = node.entries.filter(({ key }) => key.value !== "version");
    return interpolateNode({ ...node, entries }, { ...context, isExported: true });
  }
  const own = node.entries.find(({ key }) => key.value === "env")?.value;
  const within =
    own === undefined
      ? context
      : { ...context, own: new Map([...context.own, ...variablesIn(own, context)]) };
  rejectEmptyIdSegment(node.entries.find(({ key }) => key.value === "id")?.value, context);
  const entries = node.entries.map(({ key, value }) => ({
    key: interpolateScalar({ ...key, span: unmaskSpan(key.span) }, context),
    value: interpolateNode(value, {
      ...within,
      isShell: context.isShell || key.value === "cmd" || key.value === "command",
      isArgument: key.value === "args",
      startsShell: key.value === "args" && value.kind === "list" && value.items.some(isShellOption),
      isText: context.isText === true || key.value === "env" || key.value === "labels",
    }),
  }));
  return { ...node, span, entries } satisfies MapNode;
}

/**
 * The entries of an `env` map after substitution. Errors and warnings are suppressed here, because the main pass over
 * the document reports them.
 */
function variablesIn(
  env: SourceNode,
  context: InterpolationContext,
): readonly (readonly [string, SourceNode])[] {
  const filled = interpolateNode(env, {
    ...context,
    isText: true,
    errors: new ErrorCollector(),
    warn: undefined,
  });
  return filled.kind === "map" ? filled.entries.map(({ key, value }) => [String(key.value), value]) : [];
}

/**
 * Rejects an id with a path segment that expands to nothing. CI systems pass unset variables as empty strings. The id
 * would then refer to the parent group or an app in it, and the file would replace that.
 */
function rejectEmptyIdSegment(
  id: SourceNode | undefined,
  { environment, errors }: InterpolationContext,
): void {
  if (id?.kind !== "scalar" || typeof id.value !== "string") return;
  for (const [part] of unmaskBraces(id.value).matchAll(/(?<=\/)(?:\$\{[^}]*\})+(?=\/|$)/g)) {
    const lookup = part
      .slice(2, -1)
      .split(/\}\$\{/)
      .map((inner) => lookUp(inner, environment));
    if (lookup.some((one) => one?.value !== "")) continue;
    const names = [...new Set(lookup.map((one) => one?.name))];
    const empty = `${names.join(" and ")} ${names.length === 1 ? "is" : "are"} empty`;
    const state = `${empty}, so the id would lose a path segment and refer to another app or group`;
    errors.add(interpolationError(spanOf(part, unmaskSpan(id.span)), state, `give ${names[0]} a value`));
  }
}

/** YAML 1.1 reads 53:53 in base 60 and 0443 as octal. Nobody means that in an app file, so both stay strings. */
const otherBase = /^(?:\d+(?::\d+)+|0\d+)$/;

function asWritten(node: ScalarNode): ScalarNode {
  const { sourceLine = "", column, length = 0 } = node.span;
  const text = sourceLine.slice(column - 1, column - 1 + length);
  return otherBase.test(text) ? { ...node, value: text } : node;
}

function interpolateScalar(node: ScalarNode, context: InterpolationContext): ScalarNode {
  if (node.tag === "!vault")
    context.errors.add(
      interpolationError(
        node.span,
        "!vault values are not supported in app files",
        `store the value with provision secret set, or pass it in an environment variable: \${NAME}`,
      ),
    );
  if (typeof node.value !== "string") return asWritten(node);
  const text = unmaskBraces(node.value);
  if (context.isExported === true) {
    const [found] = /\$\{[^}]*\}/.exec(text) ?? [];
    const why = 'a definition with "versionInfo" is treated as a Marathon export and used verbatim';
    if (found !== undefined) context.warn?.(`${found} is not substituted: ${why}`, node.span);
    return { ...node, value: text };
  }
  const filled = text.replaceAll(/\$\$|\$\{([^}]*)\}/g, (found, inner: string | undefined) =>
    inner === undefined ? "$" : (variable(inner, node.span, context) ?? found),
  );
  // An unquoted `instances: ${COUNT}` is parsed as if the value were written there. Quoted values stay strings.
  // Environment variables and labels stay strings too, because about one short commit hash in thirty is all digits.
  const isPlain = /^\$\{[^}]*\}$/.test(text) && node.span.sourceLine?.[node.span.column - 1] === "$";
  if (!isPlain || context.isText || otherBase.test(filled)) return { ...node, value: filled };
  if (filled.trim() !== "") return { ...node, value: resolvePlainScalar(filled).value };
  // YAML would read an empty value as null, and the field would silently get its default.
  const name = lookUp(text.slice(2, -1), context.environment)?.name;
  const fix = `give ${name} a value, or write "${text}" for an empty string`;
  context.errors.add(interpolationError(spanOf(text, node.span), `${name} is empty`, fix));
  return { ...node, value: filled };
}

/** Variables that Marathon sets in every task. */
const taskVariables = /^(?:HOST|PORTS?|PORT_?\w+|MESOS_\w+|MARATHON_\w+|METRONOME_\w+)$/;

const searchPaths = /^(?:PATH|LD_LIBRARY_PATH|PYTHONPATH|CLASSPATH)$/;
/** Outside a command, these may be intended, as in a host path for a standalone cluster. */
const localPaths = /^(?:HOME|PWD|OLDPWD|SHELL|TMPDIR|JAVA_HOME|XDG_\w+)$/;
/**
 * Variables that describe the local user and machine. Outside a command, the local value is often intended, as in the
 * id of a personal test app.
 */
const localIdentity = /^(?:USER|LOGNAME|UID|HOSTNAME|LANG|TERM)$/;

/** Whether the controller's value of a variable is unlikely to be the one that the task needs. */
const differsInTask = (name: string, { isShell }: InterpolationContext): boolean =>
  searchPaths.test(name) ||
  (isShell && [localPaths, localIdentity, taskVariables].some((names) => names.test(name)));

interface VariableLookup {
  readonly name: string;
  readonly value: string | undefined;
}

/**
 * Evaluates the text between the braces as a shell does. `:-` applies its default to an empty variable too; `-` does
 * not.
 */
function lookUp(inner: string, environment: Environment): VariableLookup | undefined {
  const [, name, sign, otherwise] = /^(\w+)(?:(:?-)([^${]*))?$/.exec(inner) ?? [];
  if (name === undefined) return undefined;
  const value = Object.hasOwn(environment, name) ? environment[name] : undefined;
  return { name, value: sign === ":-" ? value || otherwise : (value ?? otherwise) };
}

/** Returns the substitution, or undefined to leave the reference as written. */
function variable(inner: string, span: Span, context: InterpolationContext): string | undefined {
  const { environment, errors, own, isShell } = context;
  const lookup = lookUp(inner, environment);
  const name = lookup?.name ?? inner;
  const written = `\${${inner}}`;
  const isCommand = (isShell || context.isArgument === true) && context.isText !== true;
  const inTask = isCommand ? own.get(name) : undefined;
  if (inTask?.kind === "map") {
    checkSecretReference(name, written, span, context);
    return undefined;
  }
  // Leave the task's own variables for its shell to expand, even in `${NAME:-default}`, so that the task's value wins
  // over the default.
  if (isShell && environment[name] === undefined && (own.has(name) || taskVariables.test(name)))
    return undefined;
  const isLocal = lookup?.value !== undefined && environment[name] !== undefined;
  const conflictsWithEnv = inTask?.kind === "scalar" && lookup?.value !== String(inTask.value);
  if (isLocal && (conflictsWithEnv || differsInTask(name, context))) {
    const state = `${written} would get this machine's value instead of the task's`;
    const forTask = isShell ? `$${written} for the task's value` : "the value that the task needs";
    const fix = `write ${forTask}, or pass this machine's in a variable of another name`;
    errors.add(interpolationError(spanOf(written, span), state, fix));
  } else if (isLocal && localPaths.test(name))
    context.warn?.(
      `${written} is substituted from this machine's environment; write the value that the agent needs`,
      spanOf(written, span),
    );
  if (lookup?.value !== undefined) return lookup.value;
  // Allow no typos for a one-letter name, because it is one edit away from every other one-letter name, such as the
  // shell's `_`.
  const near = closestMatch(name, Object.keys(environment), name.length === 1 ? 0 : undefined);
  const fix = `set the variable, or write $${written} to leave it for the task's shell${near === undefined ? "" : `; did you mean \${${near}}?`}`;
  const state =
    lookup === undefined
      ? `"${written}" is not a valid variable reference`
      : `environment variable ${name} is not set`;
  errors.add(interpolationError(spanOf(written, span), state, fix));
  return undefined;
}

/** The reference `written` is not substituted, because the task gets that variable from a secret. */
function checkSecretReference(
  name: string,
  written: string,
  span: Span,
  { environment, errors, isShell, startsShell, warn }: InterpolationContext,
): void {
  if (!isShell && startsShell !== true) {
    const state = `${name} is a secret of the task, and no shell expands args, so the program would get the text ${written}`;
    errors.add(
      interpolationError(
        spanOf(written, span),
        state,
        `use cmd, or write $${written} if args starts a shell`,
      ),
    );
  } else if (environment[name] !== undefined)
    warn?.(
      `${written} is left as written, because ${name} is a secret of the task: this machine's value is ignored; write $${written} to silence this warning`,
      spanOf(written, span),
    );
}

function spanOf(written: string, span: Span): Span {
  const at = span.sourceLine?.indexOf(written, span.column - 1) ?? -1;
  return at < 0 ? span : { ...span, column: at + 1, length: written.length };
}

const interpolationError = (span: Span, state: string, fix: string): ProvisionError =>
  new ProvisionError({
    code: "bad-app",
    action: `read "${span.file}"`,
    state,
    span,
    why: `\${NAME} and \${NAME:-default} are substituted from the environment`,
    fix,
  });
