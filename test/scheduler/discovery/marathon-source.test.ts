import { afterEach, expect, test } from "vitest";
import { MarathonSource, NoMarathon } from "../../../src/scheduler/discovery/marathon-source.ts";
import { FakeMarathon } from "../../support/fake-marathon.ts";

const started: FakeMarathon[] = [];
afterEach(async () => {
  await Promise.all(started.splice(0).map((one) => one.stop()));
});
async function two(): Promise<readonly [FakeMarathon, FakeMarathon, MarathonSource]> {
  const [first, second] = [await new FakeMarathon().start(), await new FakeMarathon().start()];
  started.push(first, second);
  return [first, second, new MarathonSource({ marathons: [`${first.url}/`, second.url], proxy: "h 1" })];
}

test("whoever answered last is asked first, and one that says no apps is passed over", async () => {
  const [first, second, source] = await two();
  first.answer = { apps: "none" };
  expect([await source.apps(), await source.apps()]).toEqual([[], []]);
  expect([first.asked, second.asked]).toEqual([1, 2]);
  second.status = 500;
  first.status = 404;
  const refused = await source.apps().catch((error: unknown) => error);
  expect(refused).toBeInstanceOf(NoMarathon);
  expect((refused as Error).message).toBe(
    `${second.url} answered 500 without apps; ${first.url} answered 404 without apps`,
  );
});

test("events come from the leader, wherever that is, and a circle of redirects ends", async () => {
  const [first, second, source] = await two();
  const end = new AbortController();
  first.leader = second.url;
  const heard = Promise.withResolvers<void>();
  await source.events(() => heard.resolve(), end.signal);
  expect([first.followers.size, second.followers.size]).toEqual([0, 1]);
  second.tell();
  await heard.promise;
  end.abort();
  second.leader = first.url;
  await expect(source.events(() => undefined, AbortSignal.timeout(10_000))).rejects.toThrow(NoMarathon);
});

test("a Marathon that wants to hear that its answer is served does so once, and no other", async () => {
  const [first, second, source] = await two();
  await source.apps();
  expect([await source.tellServed(), first.receipts]).toEqual([true, []]);
  first.answer = { apps: [], wantsReceipt: true };
  await source.apps();
  expect([await source.tellServed(), await source.tellServed(), first.receipts]).toEqual([
    true,
    true,
    ["h 1"],
  ]);
  await source.apps();
  await Promise.all([first.stop(), second.stop()]);
  expect(await source.tellServed()).toBe(false);
});

test("a stream that misses the beats that it promised is given up, and its Marathon is asked last", async () => {
  const [first, second, source] = await two();
  first.headers = { "x-heartbeat-ms": "5" };
  await (await source.events(() => undefined, new AbortController().signal)).done;
  await source.apps();
  expect([first.asked, second.asked]).toEqual([0, 1]);
});
