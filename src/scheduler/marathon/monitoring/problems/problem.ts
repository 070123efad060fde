import type { CommandFormatter } from "../../../../base/errors/command-formatter.ts";

/** The wording of a problem, in `doctor` and in an alert. */
export interface ProblemText {
  readonly what: string;
  readonly why: string;
  readonly fix: string;
}

export interface Problem extends ProblemText {
  /** Selects the alert rule. It equals the kind of doctor's finding, where there is one. */
  readonly kind: string;
  readonly subject: { readonly app: string } | { readonly job_id: string } | { readonly volumes: string };
  /** The agent whose loss would explain the problem. */
  readonly hostname?: string | undefined;
}

export interface HintContext {
  readonly type: CommandFormatter;
}

/** Marathon does not know the operator's inventory options, so its hints have none. */
export const plainHints: HintContext = {
  type: (command, after) => `provision ${command}${after === undefined ? "" : ` ${after}`}`,
};

export const detailOf = (detail: string | undefined): string => (detail ? `: ${detail}` : "");
