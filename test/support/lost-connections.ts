/** Wraps real sessions so that their connection drops, once or several times, at a chosen message and in a chosen way. */
import { ProvisionError } from "../../src/base/errors/errors.ts";
import type { FrameResult, OpenSession } from "../../src/provisioning/transport/session.ts";
import { withShells } from "./namespaced-machines.ts";

export interface ConnectionLoss {
  /** How many messages of the run succeed before the loss, not counting each host's first-contact message. */
  readonly after: number;
  /** Whether the message never arrives, is partly executed, or is executed but its response is lost. */
  readonly how: "unsent" | "in part" | "unanswered";
}

export const lostConnection = (): ProvisionError =>
  new ProvisionError({ code: "connection-lost", action: "go on", state: "the connection ended" });

export function withConnectionLosses(open: OpenSession, losses: readonly ConnectionLoss[]): OpenSession {
  let messages = 0;
  let hasLostRemoval = false;
  const left = [...losses].sort((a, b) => a.after - b.after);
  return async (plan, signal) => {
    let isDead = false;
    return withShells(await open(plan, signal), (shell) => ({
      user: shell.user,
      exchange: async (frames): Promise<readonly FrameResult[]> => {
        if (isDead) throw lostConnection();
        const isGreeting = frames[0]?.script.includes("machine_id=") === true;
        // If the retry is lost too, the engine leaves a handler's marker file on purpose. That has its own test.
        const isRemoval = frames.some(({ script }) => script.includes("owed; fi\nrm -f"));
        const isSpared = isGreeting || (isRemoval && hasLostRemoval);
        const loss =
          !isSpared && left[0] !== undefined && messages++ >= left[0].after ? left.shift() : undefined;
        if (loss === undefined) return shell.exchange(frames);
        isDead = true;
        hasLostRemoval ||= isRemoval;
        const carried = { unsent: 0, "in part": Math.floor(frames.length / 2), unanswered: frames.length }[
          loss.how
        ];
        if (carried > 0) await shell.exchange(frames.slice(0, carried));
        throw lostConnection();
      },
    }));
  };
}

/** Whether the run reported no effect of the connection loss. If so, its end state must not show the loss either. */
export const isUnnoticed = (ended: {
  readonly stories: Readonly<Record<string, readonly string[]>>;
}): boolean =>
  !Object.values(ended.stories).some((story) =>
    story.some((line) =>
      /result is unknown|the connection was lost|unreachable .*the connection ended/.test(line),
    ),
  );
