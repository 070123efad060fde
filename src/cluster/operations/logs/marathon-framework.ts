/** Which framework the masters' own Marathon is: another one on the same agents may have apps of the same names. */
import { pause } from "../../../base/timers.ts";
import type { ReachableHost } from "../../../provisioning/engine/hosts-for-commands.ts";
import { usualPorts } from "../../../scheduler/usual-ports.ts";
import { schemas } from "../apps/marathon.ts";
import { credentialsOf, identityOf, marathonCredentials } from "../host-identity.ts";
import { saidBy } from "../leader-tunnel.ts";
import { addressScript, settingsIn, urlOf } from "../look/addresses.ts";
import { askAt } from "../look/ask-daemons.ts";
import { readJsonAnswer } from "../look/read-json-answer.ts";

/** Logs are wanted most when the cluster is unwell. */
const patienceMs = 5_000;

/** By the master that answers first. Null: none does. */
export async function marathonFramework(
  masters: readonly ReachableHost[],
  signal: AbortSignal,
): Promise<string | null> {
  const isOver = new AbortController();
  const asking = AbortSignal.any([signal, isOver.signal]);
  const first = Promise.any(masters.map((master) => askMaster(master, asking))).catch(() => null);
  const found = await Promise.race([first, pause(patienceMs, asking).then(() => null)]);
  isOver.abort();
  return found;
}

async function askMaster(master: ReachableHost, signal: AbortSignal): Promise<string> {
  const session = await master.connect(signal);
  try {
    signal.throwIfAborted();
    const addresses = settingsIn(await saidBy(session, master.become(), `${addressScript}\nexit 0`));
    const url = urlOf(addresses, "marathon", usualPorts.marathon);
    const identity = await identityOf(session, master.become());
    const credentials = await credentialsOf(session, master.become(), marathonCredentials);
    const answer = await askAt(session, url, identity, { credentials, timeoutMs: patienceMs })("/v2/info");
    const id = readJsonAnswer(schemas.frameworkId, answer)?.frameworkId;
    if (!id) throw new Error(`the Marathon of ${master.name} names no framework`);
    return id;
  } finally {
    await session.close();
  }
}
