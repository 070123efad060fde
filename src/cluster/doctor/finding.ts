/** Findings about a cluster: their types, grouping by root cause, and formatting. */

import { joinTruncated } from "../../base/text/join-truncated.ts";
import { stripControls } from "../../base/text/strip-controls.ts";
import { formatTimeAgo } from "../../base/time/format-time.ts";
import { wrapToWidth } from "../../provisioning/reporting/fit-text.ts";

/**
 * Severities, worst first. outage: nothing can be scheduled. failure: something is not served. risk: something will
 * fail soon. drift: a host differs from its roles. unknown: something could not be checked. A warning may be intended,
 * and does not affect the exit code.
 */
const severities = ["outage", "failure", "risk", "drift", "unknown", "warning"] as const;
type Severity = (typeof severities)[number];

/** Placeholder for the host in a finding's texts, so that hosts with the same fault can be reported together. */
export const hostsPlaceholder = "{hosts}";

export interface Finding {
  /** A stable identifier for programs that read --json, such as "service-down". */
  readonly kind: string;
  readonly weight: Severity;
  readonly host?: string | undefined;
  /** The affected service or app. */
  readonly subject?: string | undefined;
  readonly what: string;
  /** Milliseconds since the epoch. */
  readonly since?: number | undefined;
  /** Why the problem matters. */
  readonly why: string;
  /** A command or instruction that fixes the problem. */
  readonly fix: string;
  /** A short form for listing this finding as an effect. Items with the same heading are printed on one line. */
  readonly summary?: { readonly heading: string; readonly item: string } | undefined;
  /** A command for the case that the cause cannot be fixed. Printed when this finding is an effect, whose `fix` is not. */
  readonly otherwise?: string | undefined;
  /** Possible causes, most likely first. The first one that was actually found is the cause. */
  readonly after?: readonly Cause[] | undefined;
}

/** Matches findings of this kind, and with this host, subject and fix if they are given. */
export interface Cause {
  readonly kind: string;
  readonly host?: string | undefined;
  readonly subject?: string | undefined;
  readonly fix?: string | undefined;
}

/** A finding merged across the hosts that share it. */
interface Fault extends Omit<Finding, "host"> {
  readonly hosts: readonly string[];
}

/** A root cause with its effects. */
export interface Diagnosis extends Fault {
  readonly follows: readonly Fault[];
}

export const isWarning = ({ weight }: Pick<Finding, "weight">): boolean => weight === "warning";

export function groupByRootCause(findings: readonly Finding[]): readonly Diagnosis[] {
  const alike = Map.groupBy(findings, ({ kind, subject, what, why, fix }) =>
    JSON.stringify([kind, subject, what, why, fix]),
  );
  const faults = [...alike.values()].flatMap(mergeFindings);
  const roots = new Map(faults.map((fault) => [fault, rootOf(fault, faults)]));
  return faults
    .filter((fault) => roots.get(fault) === fault)
    .map((fault) => ({
      ...fault,
      follows: faults.filter((each) => each !== fault && roots.get(each) === fault),
    }))
    .sort((a, b) => severityRank(a) - severityRank(b));
}

/** Changes "is" to "are" after the hosts placeholder, for a finding that has several hosts. */
const inPlural = (text: string): string =>
  text
    .replace(/^\{hosts\} is /, `${hostsPlaceholder} are `)
    .replace(/^agent \{hosts\} is /, `agents ${hostsPlaceholder} are `);

function mergeFindings(findings: readonly Finding[]): readonly Fault[] {
  const [first] = findings;
  if (first === undefined) return [];
  const { host: _host, ...common } = first;
  const hosts = [...new Set(findings.flatMap(({ host }) => host ?? []))];
  const times = findings.flatMap(({ since }) => since ?? []);
  return [
    {
      ...common,
      hosts,
      what: (hosts.length > 1 ? inPlural(common.what) : common.what).replaceAll(
        hostsPlaceholder,
        joinTruncated(hosts),
      ),
      fix: common.fix.replaceAll(hostsPlaceholder, hosts.join(",")),
      since: times.length === 0 ? undefined : Math.min(...times),
      after: findings.flatMap(({ after = [] }) => after),
    },
  ];
}

/** A diagnosis is as severe as the worst of the cause and its effects. */
const severityRank = ({ weight, follows }: Diagnosis): number =>
  Math.min(...[weight, ...follows.map((each) => each.weight)].map((each) => severities.indexOf(each)));

/** Follows causes to the root. In a cycle, the fault that is listed first is the root. */
function rootOf(fault: Fault, faults: readonly Fault[]): Fault {
  const chain = [fault];
  for (;;) {
    const cause = causeOf(chain.at(-1) ?? fault, faults);
    if (cause === undefined) return chain.at(-1) ?? fault;
    const cycle = chain.includes(cause) ? chain.slice(chain.indexOf(cause)) : [];
    if (cycle.length > 0) return faults.find((each) => cycle.includes(each)) ?? cause;
    chain.push(cause);
  }
}

function causeOf(fault: Fault, faults: readonly Fault[]): Fault | undefined {
  for (const cause of fault.after ?? []) {
    const found = faults.find((each) => each !== fault && matchesCause(each, cause));
    if (found !== undefined) return found;
  }
  return undefined;
}

const matchesCause = (fault: Fault, { kind, host, subject, fix }: Cause): boolean =>
  fault.kind === kind &&
  (host === undefined || fault.hosts.includes(host)) &&
  (subject === undefined || fault.subject === subject) &&
  (fix === undefined || fault.fix === fix);

/** Converts a diagnosis for --json, with ISO timestamps and without internal fields. */
export function diagnosisJson({ follows, ...own }: Diagnosis): object {
  const json = ({
    after: _after,
    summary: _summary,
    otherwise: _otherwise,
    since,
    ...fault
  }: Fault): object => ({
    ...fault,
    since: since && new Date(since).toISOString(),
  });
  return { ...json(own), follows: follows.map(json) };
}

/**
 * Formats a diagnosis for a terminal. Strips control characters, because it includes untrusted text from hosts and
 * apps.
 */
export function diagnosisText(
  { what, since, why, fix, follows }: Pick<Diagnosis, "what" | "since" | "why" | "fix" | "follows">,
  now: number,
  columns = Number.POSITIVE_INFINITY,
): string {
  const plain = (line: string): string => stripControls(line.replaceAll("\n", " "));
  const prose = (line: string): readonly string[] => wrapToWidth(plain(line), columns);
  // A command gets pasted into a shell. A line break would split it into two, and stripping a whole escape sequence
  // could remove a closing quote.
  const command = (line: string): string => plain(line.replaceAll("\x1b", "?"));
  const alternatives = [...new Set(follows.flatMap(({ otherwise }) => otherwise ?? []))];
  const lines = [
    ...prose(what),
    ...(since === undefined ? [] : prose(`  since: ${formatTimeAgo(since, now)}`)),
    ...prose(`  why: ${why}`),
    command(`  fix: ${fix}`),
    ...alternatives.map((text) => command(`  or: ${text}`)),
    ...shorten(follows).flatMap((text) => prose(`  effect: ${text}`)),
  ];
  return `${lines.join("\n")}\n`;
}

const maxShownEffects = 8;
const shownItems = 20;

function shorten(follows: readonly Fault[]): readonly string[] {
  const summaries = follows.flatMap(({ summary }) => summary ?? []);
  const texts = [
    ...[...Map.groupBy(summaries, ({ heading }) => heading)].map(
      ([heading, same]) =>
        `${heading}: ${joinTruncated(
          same.map(({ item }) => item),
          shownItems,
        )}`,
    ),
    ...follows.filter(({ summary }) => summary === undefined).map(({ what }) => what),
  ];
  const more = texts.length - maxShownEffects;
  return more > 0 ? [...texts.slice(0, maxShownEffects), `${more} more`] : texts;
}
