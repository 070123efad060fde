import { soleLeadership } from "../../src/scheduler/marathon/leadership.ts";
import {
  type MarathonOptions,
  type RunningMarathon,
  runMarathon,
} from "../../src/scheduler/marathon/marathon.ts";
import { MemoryStore } from "./memory-store.ts";

/** A Marathon without Mesos. It accepts apps but never runs them. */
export const marathonWithoutMesos = (options: Partial<MarathonOptions> = {}): Promise<RunningMarathon> =>
  runMarathon({
    bindIp: "127.0.0.1",
    port: 0,
    hostname: "127.0.0.1",
    detector: { current: undefined, onChange: () => () => undefined, close: () => undefined },
    leadership: soleLeadership,
    store: new MemoryStore(),
    framework: { user: "nobody", name: "marathon" },
    log: () => undefined,
    ...options,
  });
