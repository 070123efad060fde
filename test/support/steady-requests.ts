import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fetchText } from "../../src/cluster/rehearsal/fetch-text.ts";
import { watchDiskStalls } from "./disk-stalls.ts";

type Request = Omit<Parameters<typeof fetchText>[0], "timeoutMs"> & {
  /** Default: 200. */
  readonly expectedStatus?: number;
};

/**
 * Repeats each request twice a second during `work`, and for 5 s afterward. A request is lost if it fails, or if it hangs
 * for a reason other than the disk that holds `directory`.
 */
export async function underRequests(
  requests: readonly Request[],
  directory: string,
  work: () => Promise<unknown>,
) {
  const disk = await watchDiskStalls(join(directory, "disk-probe"));
  const responses: { url: string; from: number; to: number; status: number; body: string; isOk: boolean }[] =
    [];
  let isSending = true;
  const sending = requests.map(async ({ expectedStatus = 200, ...request }) => {
    for (; isSending; await sleep(500)) {
      const from = Date.now();
      const response = await fetchText({ ...request, timeoutMs: 60_000 }).catch((error) => ({
        status: 0,
        body: String(error),
      }));
      const isOk = response.status === expectedStatus;
      responses.push({ url: request.url, from, to: Date.now(), ...response, isOk });
    }
  });
  try {
    await work();
    await sleep(5_000);
  } finally {
    isSending = false;
    await Promise.all(sending);
    await disk.stop();
  }
  const lost = responses.filter(({ from, to, isOk }) => !isOk || disk.responsiveMs(from, to) > 5_000);
  return { responses, lost };
}
