/** Sends requests at a steady rate, however slow the responses are. They are POSTs, which HAProxy never repeats. */
export function startTraffic(url: string, perSecond: number) {
  const pending = new Set<Promise<unknown>>();
  const traffic = {
    perSecond,
    /** The instance that answered each request. */
    answers: [] as string[],
    failures: [] as string[],
    async stop(): Promise<void> {
      clearInterval(timer);
      await Promise.all(pending);
    },
  };
  async function send(): Promise<void> {
    const response = await fetch(url, { method: "POST", signal: AbortSignal.timeout(30_000) });
    const text = await response.text();
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    traffic.answers.push(text);
  }
  let [due, last] = [0, performance.now()];
  const timer = setInterval(() => {
    const now = performance.now();
    due += ((now - last) / 1000) * traffic.perSecond;
    last = now;
    for (; due >= 1; due -= 1) {
      const sent = send()
        .catch((error) => traffic.failures.push(`${new Date().toISOString()} ${error.cause ?? error}`))
        .finally(() => pending.delete(sent));
      pending.add(sent);
    }
  }, 20);
  return traffic;
}
