/** What is left of one agent's offers while instances are being placed on it. Lives only as long as one decision. */
import type { Offer } from "../../mesos/protocol/offer.ts";
import type { TaskInfo } from "../../mesos/protocol/task.ts";
import { type AgentTraits, attributeTexts } from "./constraints.ts";
import { FreeResources } from "./free-resources.ts";

const maxTasksPerCall = 1_000;
const maxPortsPerCall = 5_000;
const maxTaskBytesPerCall = 8 * 1024 * 1024;

export class AgentPool implements AgentTraits {
  readonly agentId: string;
  readonly host: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly offers: Offer[] = [];
  readonly free = new FreeResources();
  /** What this decision launches on it. */
  readonly tasks: TaskInfo[] = [];
  #taskBytes = 0;

  constructor(offer: Offer) {
    this.agentId = offer.agent_id.value;
    this.host = offer.hostname;
    this.attributes = attributeTexts(offer.attributes ?? []);
  }

  add(offer: Offer): void {
    this.offers.push(offer);
    for (const resource of offer.resources) this.free.add(resource);
  }

  /** One call carries no more: the rest goes with the agent's next offer. */
  get isFull(): boolean {
    return (
      this.tasks.length >= maxTasksPerCall ||
      this.#taskBytes >= maxTaskBytesPerCall ||
      this.free.givenPorts >= maxPortsPerCall
    );
  }

  launch(task: TaskInfo, bytes: number): void {
    this.tasks.push(task);
    this.#taskBytes += bytes;
  }
}
