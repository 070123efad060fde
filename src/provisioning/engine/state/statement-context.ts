/** What stands around a statement: play, roles, blocks and includes, and what it inherits from them. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { Block, Condition, Inherited, Play, Role, RoleInvocation, Tag } from "../../playbook/model.ts";
import type { MapNode, SourceNode } from "../../source/node.ts";
import { type Layer, layerOf } from "../../vars/precedence.ts";

export interface RoleInUse {
  readonly role: Role;
  readonly params: MapNode | undefined;
  /** `vars:` beside the role's name: weaker than its vars/main.yml, as in Ansible. */
  readonly vars?: MapNode | undefined;
  /** See RoleInvocation.once. */
  readonly once?: string | undefined;
  /** See Block.use. */
  readonly use?: string | undefined;
  /** This role is in the list only because it depends on the next one. */
  readonly isDependent?: true;
  /** Among the roles of a play: another one has brought it. */
  readonly isDependency?: boolean;
  /** See Block.isSaidPublic. */
  readonly isSaidPublic?: boolean | undefined;
}

export interface StatementContext {
  /** Play, role invocations, blocks and includes, the outermost first. */
  readonly chain: readonly Inherited[];
  /** The outermost first. Variables and defaults of the innermost role count most. */
  readonly roles: readonly RoleInUse[];
  /** Loop variables and `vars` of the includes around it, the outermost first. */
  readonly includeParams: readonly Layer[];
  /** The `vars` of each include_role among them, the innermost first. */
  readonly ofRoleIncludes?: readonly Layer[];
  /** `notify:` of the blocks around it. */
  readonly notify: readonly SourceNode[];
  /** A rescue further out catches a failure here. */
  readonly rescuable: boolean;
  /** The statement is a handler, or stands in one. */
  readonly handlers: boolean;
  /** How many includes stand around it. */
  readonly depth: number;
}

export const enter = (around: StatementContext, inner: Inherited): StatementContext => ({
  ...around,
  chain: [...around.chain, inner],
});

const blockContexts = new WeakMap<StatementContext, WeakMap<Block, StatementContext>>();

/** Returns the same object for the same arguments, so that caches can use it as a key. */
export function enterBlock(around: StatementContext, block: Block): StatementContext {
  const byBlock = getOrAdd(blockContexts, around, () => new WeakMap());
  return getOrAdd(byBlock, block, () => blockContext(around, block));
}

const blockContext = (around: StatementContext, block: Block): StatementContext => ({
  ...enter(around, block),
  // A block that import_role made belongs to another role than what is around it.
  roles:
    block.role === undefined || block.role === around.roles.at(-1)?.role
      ? around.roles
      : [...around.roles, { role: block.role, params: undefined, ...block.invocation, use: block.use }],
  includeParams:
    block.includeParams === undefined
      ? around.includeParams
      : [...around.includeParams, layerOf(block.includeParams, "include params")],
  notify: block.notify.length > 0 ? block.notify : around.notify,
});

export const enterRole = (
  around: StatementContext,
  { kind: _kind, role, params, vars, once, within = [], span: _span, ...inherited }: RoleInvocation,
): StatementContext => ({
  ...around,
  // Keywords of the roles that depend on it count, too. It has their tags and conditions already.
  chain: [
    ...around.chain,
    ...within.map((each) => ({ ...each, vars: undefined, tags: [], when: [] })),
    inherited,
  ],
  roles: [
    ...around.roles,
    ...within.map((each) => ({ ...each, isDependent: true as const })),
    { role, params, vars, once },
  ],
});

/** What surrounds the tasks of a play: its own keywords. */
export function aroundPlay(play: Play): StatementContext {
  const { kind: _kind, name: _name, ...inherited } = play;
  return {
    chain: [inherited satisfies Inherited],
    roles: [],
    includeParams: [],
    notify: [],
    rescuable: false,
    handlers: false,
    depth: 0,
  };
}

export type Keyword = {
  [K in keyof Inherited]-?: Exclude<Inherited[K], undefined> extends SourceNode ? K : never;
}[keyof Inherited];

/** The settings of a keyword, the innermost first. */
export function* settingsOf(
  around: StatementContext,
  statement: Inherited | undefined,
  name: Keyword,
): Generator<SourceNode> {
  if (statement?.[name] !== undefined) yield statement[name];
  for (let at = around.chain.length - 1; at >= 0; at--) {
    const found = around.chain[at]?.[name];
    if (found !== undefined) yield found;
  }
}

/** The innermost setting of a keyword. */
export function keyword(
  { chain }: StatementContext,
  statement: Inherited | undefined,
  name: Keyword,
): SourceNode | undefined {
  let found = statement?.[name];
  for (let at = chain.length - 1; found === undefined && at >= 0; at--) found = chain[at]?.[name];
  return found;
}

/** Every condition around the statement, the outermost first. */
export const conditionsOf = (around: StatementContext, statement: Inherited): readonly Condition[] =>
  inheritedConditions(around).concat(statement.when);

export function inheritedConditions({ chain }: StatementContext): readonly Condition[] {
  const conditions: Condition[] = [];
  for (const { when } of chain) conditions.push(...when);
  return conditions;
}

export function tagsOf({ chain }: StatementContext, statement: Inherited): readonly Tag[] {
  const all: Tag[] = [];
  for (const { tags } of chain) all.push(...tags);
  all.push(...statement.tags);
  return all.length < 2 ? all : [...new Set(all)];
}

/** To be merged in this order: inner ones override outer ones. */
export const environmentsOf = (
  around: StatementContext,
  statement: Inherited | undefined,
): readonly SourceNode[] => [...around.chain, statement].flatMap((each) => each?.environment ?? []);
