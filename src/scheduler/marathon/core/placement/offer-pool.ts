/** The unused part of one agent's offers during placement. Exists for a single decision. */
import type { Offer } from "../../../mesos/protocol/offer.ts";
import type { Resource } from "../../../mesos/protocol/resource.ts";
import type { Operation } from "../../../mesos/protocol/scheduler-call.ts";
import type { TaskInfo } from "../../../mesos/protocol/task.ts";
import type { KnownAgent } from "../state.ts";
import { reservationIdOf } from "../volumes/reserved-resources.ts";
import { type AgentTraits, attributeTexts } from "./constraints.ts";
import { FreeResources } from "./free-resources.ts";

const maxTasksPerCall = 1_000;
const maxPortsPerCall = 5_000;
const maxTaskBytesPerCall = 8 * 1024 * 1024;
/** Each archive adds up to 683 KiB when the call leaves, and the master accepts 64 MiB. */
const maxArchivesPerCall = 32;

export class AgentPool implements AgentTraits {
  readonly agentId: string;
  readonly host: string;
  readonly address: KnownAgent["address"];
  readonly attributes: Readonly<Record<string, string>>;
  readonly offers: Offer[] = [];
  readonly free = new FreeResources();
  /** The tasks that this decision launches on the agent. */
  readonly tasks: TaskInfo[] = [];
  /** Operations on reservations and volumes. They precede the launches in the same ACCEPT. */
  readonly operations: Operation[] = [];
  /** Offered resources that Marathon has reserved, by reservation id. */
  readonly reserved = new Map<string, readonly Resource[]>();
  /** All of Marathon's volumes on the agent, offered or not. Absent if the agent or master does not support volumes. */
  volumes: Offer["volumes"];
  #taskBytes = 0;
  #archives = 0;

  constructor(offer: Offer) {
    this.agentId = offer.agent_id.value;
    this.host = offer.hostname;
    const { ip, port = 0 } = offer.url?.address ?? {};
    this.address = ip === undefined ? undefined : { host: ip, port };
    this.attributes = attributeTexts(offer.attributes ?? []);
  }

  add(offer: Offer): void {
    this.offers.push(offer);
    this.volumes = offer.volumes;
    for (const resource of offer.resources) {
      const id = resource.role === offer.volumes?.role ? reservationIdOf(resource) : undefined;
      if (id === undefined) this.free.add(resource);
      else this.reserved.set(id, [...(this.reserved.get(id) ?? []), resource]);
    }
  }

  get isUsed(): boolean {
    return this.tasks.length > 0 || this.operations.length > 0;
  }

  /** True if the ACCEPT call has reached its size limit. Further tasks use the agent's next offer. */
  get isFull(): boolean {
    return (
      this.tasks.length >= maxTasksPerCall ||
      this.#taskBytes >= maxTaskBytesPerCall ||
      this.#archives >= maxArchivesPerCall ||
      this.free.givenPorts >= maxPortsPerCall
    );
  }

  launch(task: TaskInfo, bytes: number): void {
    this.tasks.push(task);
    this.#taskBytes += bytes;
    this.#archives += task.container?.volumes?.filter(({ source }) => source?.unpack).length ?? 0;
  }
}
