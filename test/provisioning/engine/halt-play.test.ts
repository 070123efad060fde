import { expect, test } from "vitest";
import { forgiveFatal, haltHosts, haltPlay } from "../../../src/provisioning/engine/state/halt-play.ts";
import { HostState } from "../../../src/provisioning/engine/state/host-state.ts";
import type { PlayState } from "../../../src/provisioning/engine/state/play-state.ts";

test.each([
  ["fatal", false],
  ["limit", true],
] as const)("after a rescue a play that ended by %s is still ended: %s", (how, isEnded) => {
  const play = { batch: [] as PlayState["batch"], halted: undefined } as PlayState;
  haltPlay(play, "why", how);
  forgiveFatal(play);
  expect(play.halted !== undefined).toBe(isEnded);
});

test("no rescue brings back the hosts behind a wave that was lost, nor their play", () => {
  const play = { run: { warn: () => undefined } } as unknown as PlayState;
  const host = new HostState("a");
  haltHosts(play, [host], "first");
  haltHosts(play, [], "second");
  forgiveFatal(play);
  expect([play.halted, host.stop]).toEqual([
    { reason: "first", how: "limit" },
    { why: "halted", reason: "first", rescuable: false },
  ]);
});
