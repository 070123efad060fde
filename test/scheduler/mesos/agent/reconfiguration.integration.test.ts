import { expect, onTestFinished, test } from "vitest";
import { requestJson } from "../../../../src/scheduler/http/request-json.ts";
import type { AgentOptions } from "../../../../src/scheduler/mesos/agent/agent-options.ts";
import { StageCluster } from "../stage-cluster.ts";

test.each<Partial<AgentOptions>>([{ resources: "cpus:5;mem:1024;disk:1000" }, { attributes: "rack:a" }])(
  "an agent that was started with %j once is that from then on, under its old id",
  async (change) => {
    const cluster = new StageCluster();
    onTestFinished(() => cluster.stop());
    await cluster.master();
    const idInOneLife = async (options: Partial<AgentOptions>): Promise<unknown> => {
      const { url } = await cluster.agent(options);
      const idNow = async () => ((await requestJson({ url: `${url}/state` })).json as { id?: string }).id;
      await cluster.until(async () => Boolean(await idNow()));
      const id = await idNow();
      await cluster.agents.pop()?.stop();
      return id;
    };
    const id = await idInOneLife({});
    expect(await idInOneLife(change)).toBe(id);
    expect(await idInOneLife({ ...change, reconfigurationPolicy: "equal" })).toBe(id);
    await expect(cluster.agent({ reconfigurationPolicy: "additive" })).rejects.toMatchObject({
      code: "incompatible-agent",
    });
  },
);
