/**
 * Sends a test alert through a temporary Alertmanager with the cluster's configuration. The running one counts
 * deliveries only by type, so its real alerts and heartbeats would hide the test's result.
 */
import { compact } from "../../base/data/compact.ts";
import { ProvisionError } from "../../base/errors/errors.ts";
import { pause } from "../../base/time/timers.ts";
import type { ReachableHost } from "../../provisioning/engine/hosts-for-commands.ts";
import type { Session } from "../../provisioning/transport/session.ts";

export interface Delivery {
  /** Alertmanager's name for the type of receiver, such as "webhook". */
  readonly integration: string;
  /** Undefined if the receiver accepted the alert. */
  readonly error: string | undefined;
}

const address = "127.0.0.1:9196";
const startTimeoutMs = 20_000;
/** Alertmanager waits this long for more alerts before it sends one (`group_wait`). Includes a margin. */
const dispatchTimeoutMs = 15_000;
const deliveryTimeoutMs = 30_000;
const pollMs = 250;

/** Runs until its input is closed, which also happens if the connection is lost. */
const script = (directory: string): string =>
  `data=$(mktemp -d) || exit; ${directory}/alertmanager.sh --storage.path="$data" --web.listen-address=${address} --cluster.listen-address= </dev/null & read -r _; kill $!; wait; rm -r "$data"`;

const failed = (state: string): ProvisionError =>
  new ProvisionError({ code: "bad-answer", action: "send a test alert", state, fix: "provision doctor" });

/** Uses the first master that is reachable. */
export async function testDelivery(
  masters: readonly ReachableHost[],
  signal: AbortSignal,
): Promise<{ readonly master: string; readonly deliveries: readonly Delivery[] }> {
  const reasons: string[] = [];
  for (const master of masters) {
    const session = await master.connect(signal).catch((error: unknown) => {
      if (!(error instanceof ProvisionError)) throw error;
      reasons.push(`${master.name}: ${error.state}`);
    });
    if (session === undefined) continue;
    try {
      return { master: master.name, deliveries: await deliverFrom(session, master, { signal }) };
    } finally {
      await session.close();
    }
  }
  throw failed(reasons.join("; ") || "the inventory has no masters (group mesos_masters)");
}

export async function deliverFrom(
  session: Session,
  { name, become, variable }: Pick<ReachableHost, "name" | "become" | "variable">,
  {
    signal,
    directory = "/etc/provision/monitoring",
  }: { readonly signal: AbortSignal; readonly directory?: string },
): Promise<readonly Delivery[]> {
  const call = async (path: string, alerts?: readonly object[]): Promise<string | undefined> => {
    const { status, body } = await session.http({
      url: `http://${address}${path}`,
      method: alerts === undefined ? "GET" : "POST",
      headers: { "Content-Type": "application/json" },
      ...compact({ body: alerts && Buffer.from(JSON.stringify(alerts)) }),
      timeoutMs: 5_000,
      followRedirects: "none",
      validateCerts: false,
      maxBodyBytes: 1_000_000,
    });
    return status === 200 ? Buffer.from(body).toString("utf8") : undefined;
  };
  const until = async (timeoutMs: number, isDone: () => Promise<boolean>): Promise<boolean> => {
    for (
      const deadline = performance.now() + timeoutMs;
      performance.now() < deadline;
      await pause(pollMs, signal)
    ) {
      signal.throwIfAborted();
      if (await isDone()) return true;
    }
    return false;
  };
  if ((await call("/-/ready")) !== undefined) throw failed(`another test is running on ${name}`);
  const program = await session.program({ script: script(directory), stderrBytes: 64 * 1024 }, become());
  const log = (): string => Buffer.from(program.stderr).toString("utf8");
  let attempts: readonly Attempts[] = [];
  const count = async (): Promise<readonly Attempts[]> => {
    attempts = attemptsIn((await call("/metrics")) ?? "");
    return attempts;
  };
  try {
    await program.ready;
    const alerts = [testAlertOf(String(variable("mesos_cluster") || "provision"))];
    if (!(await until(startTimeoutMs, async () => (await call("/api/v2/alerts", alerts)) !== undefined)))
      throw failed(`Alertmanager did not start on ${name}: ${log().trim().split("\n").at(-1)}`);
    if (await until(dispatchTimeoutMs, async () => (await count()).length > 0))
      await until(deliveryTimeoutMs, async () =>
        (await count()).every(({ receivers, requests }) => requests >= receivers),
      );
  } finally {
    program.end();
    await program.code();
  }
  return attempts.map(({ integration, receivers, requests, failures }) => ({
    integration,
    error:
      requests - failures >= receivers
        ? undefined
        : failures === 0
          ? "no response"
          : errorIn(log(), integration),
  }));
}

const testAlertOf = (cluster: string): object => ({
  labels: { alertname: "Test", severity: "warning", cluster },
  annotations: {
    summary: "this is a test alert",
    description: "provision alert test sent it, and no resolution follows",
    fix: "nothing",
  },
});

interface Attempts {
  readonly integration: string;
  /** The number of receivers of this type for which delivery has begun. */
  readonly receivers: number;
  /** The number of requests that have ended, and of those that failed. */
  readonly requests: number;
  readonly failures: number;
}

function attemptsIn(metrics: string): readonly Attempts[] {
  const samples = [...metrics.matchAll(/^alertmanager_(\w+)_total\{integration="(\w+)"\} (\d+)$/gm)];
  const countOf = (metric: string, integration: string): number =>
    Number(samples.find(([, name, label]) => name === metric && label === integration)?.[3] ?? 0);
  return [...new Set(samples.map(([, , integration = ""]) => integration))]
    .map((integration) => ({
      integration,
      receivers: countOf("notifications", integration),
      requests: countOf("notification_requests", integration),
      failures: countOf("notification_requests_failed", integration),
    }))
    .filter(({ receivers }) => receivers > 0);
}

/** Returns the first error that Alertmanager logged for this type of receiver. */
function errorIn(log: string, integration: string): string {
  const lines = log.split("\n").filter((line) => line.includes(`${integration}[`));
  const errors = lines.flatMap((line) => /\berr="((?:[^"\\]|\\.)*)"/.exec(line)?.[1] ?? []);
  // An error that ends the retries lists all receivers that failed.
  const [own = "Alertmanager logged no error"] = errors.flatMap((error) =>
    error
      .split(/; (?=\S+\[\d+\]: )/)
      .filter((part) => part.includes(`${integration}[`) || !/^\S+\[\d+\]: /.test(part)),
  );
  return own
    .replace(/^\S+\[\d+\]: (?:notify retry canceled .*? attempts: )?/, "")
    .replaceAll('\\"', '"')
    .slice(0, 300);
}
