/** Queries the database hosts and moves their primary. It uses SSH, because Marathon may be on the host that reboots. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { shellQuote } from "../../../base/text/shell-quote.ts";
import type { ReachableHost } from "../../../provisioning/engine/hosts-for-commands.ts";
import { namedLines, textOf } from "../../../provisioning/module-kit/query-output.ts";
import type { FrameResult } from "../../../provisioning/transport/session.ts";
import { hostStatusSchema } from "../../../scheduler/databases.ts";
import { parseJsonBytes } from "../../probe/daemons/parse-json-response.ts";
import type { DatabaseMember } from "./database-plan.ts";

export interface DatabaseHosts {
  members(): Promise<readonly DatabaseMember[]>;
  /** Returns when another host accepts writes. */
  switchOver(from: string): Promise<void>;
}

const timeoutMs = 120_000;
const memberScript = `if systemctl --quiet is-enabled provision-patroni; then
  echo "member copy"
  echo "status $(timeout 20 provision-database status | tr -d '\\n')"
elif systemctl --quiet is-enabled provision-etcd; then echo "member witness"
else echo "member none"; fi`;

async function run(
  host: ReachableHost,
  script: string,
  signal: AbortSignal,
): Promise<FrameResult | undefined> {
  const session = await host.connect(signal);
  try {
    const shell = await session.shell(host.become());
    return (await shell.exchange([{ kind: "ask", script, timeoutMs }]))[0];
  } finally {
    await session.close();
  }
}

/** `candidates` are the hosts of `group` and those that may be the witness. */
export function databaseHostsOf(
  candidates: readonly ReachableHost[],
  group: readonly string[],
  signal: AbortSignal,
): DatabaseHosts {
  const memberOn = async (host: ReachableHost): Promise<readonly DatabaseMember[]> => {
    const result = await run(host, memberScript, signal).catch((error: unknown) => {
      if (!(error instanceof ProvisionError)) throw error;
    });
    const lines = result ? namedLines(result) : undefined;
    const kind = lines?.one("member") || (group.includes(host.name) ? "copy" : "none");
    const status = parseJsonBytes(hostStatusSchema, Buffer.from(lines?.one("status") ?? ""));
    return kind === "none" ? [] : [{ host: host.name, hasCopy: kind === "copy", status }];
  };
  return {
    members: async () => (await Promise.all(candidates.map(memberOn))).flat(),
    async switchOver(from) {
      const host = candidates.find(({ name }) => name === from);
      const script = `provision-database switchover --from ${shellQuote(from)} 2>&1`;
      const result = host && (await run(host, script, signal));
      if (result?.code === 0 && !result.timedOut) return;
      throw new ProvisionError({
        code: "still-needed",
        action: `move the database primary off ${from}`,
        state: (result && textOf(result.stdout).trim()) || "the switchover did not finish",
        fix: "run provision doctor to find the cause",
      });
    },
  };
}
