import { expect, test, vi } from "vitest";
import { Machines } from "../../../../src/provisioning/engine/machine/machines.ts";
import { runTasks } from "../../../support/table-hosts.ts";

test.for([true, false])(
  "a wave of a rolling block expires the cached host state only if it ran a task (task condition: %s) (rule: answers age)",
  async (runs, { onTestFinished }) => {
    const expire = vi.spyOn(Machines.prototype, "expire");
    onTestFinished(() => expire.mockRestore());
    await runTasks([`rolling: 1, block: [{look: {path: /a}, when: ${runs}}]`]);
    expect(expire).toHaveBeenCalledTimes(runs ? 1 : 0);
  },
);
