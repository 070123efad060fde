/** A simple third-party framework that launches on every offer and trusts every status update. */
import type { FrameworkInfo } from "../../src/scheduler/mesos/protocol/framework.ts";
import type { MasterInfo } from "../../src/scheduler/mesos/protocol/master-info.ts";
import type { Offer } from "../../src/scheduler/mesos/protocol/offer.ts";
import { parseResources } from "../../src/scheduler/mesos/protocol/resources.ts";
import { schedulerEventSchema } from "../../src/scheduler/mesos/protocol/scheduler-event.ts";
import { isTerminal, type TaskState, type TaskStatus } from "../../src/scheduler/mesos/protocol/task.ts";
import { parseWire } from "../../src/scheduler/mesos/protocol/wire.ts";
import type { SimulatedProcess } from "./machine.ts";
import { openRecordStream, requestBytes } from "./virtual-http.ts";

interface Link {
  readonly url: string;
  readonly streamId: string;
  readonly close: () => void;
}

/** This framework treats an unknown task as ended. */
const isOver = (state: TaskState): boolean => isTerminal(state) || state === "TASK_UNKNOWN";

export class Framework {
  wants = 12;
  readonly #life: SimulatedProcess;
  readonly #info: FrameworkInfo;
  readonly #leader: () => MasterInfo | undefined;
  readonly #tasks = new Map<string, { state: TaskState; readonly agent: string }>();
  #id: string | undefined;
  #link: Link | undefined;
  #isOpening = false;
  #last: Promise<void> = Promise.resolve();

  constructor(life: SimulatedProcess, info: Partial<FrameworkInfo>, leader: () => MasterInfo | undefined) {
    this.#life = life;
    this.#info = { user: "u", name: "greedy", failover_timeout: 100_000, ...info };
    this.#leader = leader;
    life.timer(1_000, () => void this.#subscribe(), true);
    life.timer(15_000, () => this.#reconcile(), true);
  }

  /** The tasks that it believes have not ended. */
  get living(): readonly string[] {
    return [...this.#tasks].filter(([, { state }]) => !isOver(state)).map(([taskId]) => taskId);
  }

  /** The `living` tasks that it believes are reachable. */
  get running(): readonly string[] {
    return this.living.filter((taskId) => this.#tasks.get(taskId)?.state !== "TASK_UNREACHABLE");
  }

  disconnect(): void {
    this.#life.do(() => this.#link?.close());
  }

  kill(taskId: string): void {
    this.#life.do(() => this.#call("KILL", this.#reference(taskId)));
  }

  async #subscribe(): Promise<void> {
    const master = this.#leader();
    const url = `http://${master?.hostname}:5050/api/v1/scheduler`;
    if (this.#link !== undefined && this.#link.url !== url) this.#link.close();
    if (this.#link !== undefined || this.#isOpening || master === undefined) return;
    this.#isOpening = true;
    const id = this.#id === undefined ? {} : { id: { value: this.#id } };
    const subscribe = { framework_info: { ...this.#info, ...id } };
    try {
      const { headers, done, close } = await openRecordStream({
        url,
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify({ type: "SUBSCRIBE", subscribe }),
        onRecord: (record) => this.#hear(record),
      });
      const link = { url, streamId: String(headers["mesos-stream-id"]), close };
      this.#link = link;
      const left = (): void => {
        if (this.#link === link) this.#link = undefined;
      };
      done.then(left, left);
    } catch {
      // No master yet. The timer retries in a second.
    } finally {
      this.#isOpening = false;
    }
  }

  #hear(record: Buffer): void {
    const event = parseWire(schedulerEventSchema, JSON.parse(record.toString("utf8")));
    if (event.type === "SUBSCRIBED") this.#id = event.subscribed.framework_id.value;
    else if (event.type === "OFFERS") for (const offer of event.offers.offers) this.#use(offer);
    else if (event.type === "UPDATE") this.#learn(event.update.status);
  }

  #learn({ task_id, agent_id, uuid, state }: TaskStatus): void {
    const known = this.#tasks.get(task_id.value);
    if (known !== undefined && !isOver(known.state)) known.state = state;
    if (uuid !== undefined) this.#call("ACKNOWLEDGE", { task_id, agent_id, uuid });
  }

  #use({ id, agent_id }: Offer): void {
    const offer_ids = [id];
    if (this.living.length >= this.wants) {
      this.#call("DECLINE", { offer_ids, filters: { refuse_seconds: 2 } });
      return;
    }
    const taskId = `t${this.#tasks.size}`;
    this.#tasks.set(taskId, { state: "TASK_STAGING", agent: agent_id.value });
    const task = {
      name: taskId,
      task_id: { value: taskId },
      agent_id,
      resources: parseResources("cpus:1;mem:512").toWire(),
      command: { value: "x" },
    };
    const operations = [{ type: "LAUNCH", launch: { task_infos: [task] } }];
    this.#call("ACCEPT", { offer_ids, operations, filters: { refuse_seconds: 1 } });
  }

  /** Names the task's agent too, because a master may otherwise report a task on an unreachable agent as unknown. */
  #reference(taskId: string): object {
    return { task_id: { value: taskId }, agent_id: { value: this.#tasks.get(taskId)?.agent } };
  }

  #reconcile(): void {
    const tasks = this.living.map((taskId) => this.#reference(taskId));
    if (tasks.length > 0) this.#call("RECONCILE", { tasks });
  }

  #call(type: string, fields: object): void {
    const link = this.#link;
    if (link === undefined || this.#id === undefined) return;
    const body = JSON.stringify({
      type,
      framework_id: { value: this.#id },
      [type.toLowerCase()]: fields,
    });
    const headers = { "Content-Type": "application/json", "Mesos-Stream-Id": link.streamId };
    // Calls are sequential, so that a reconcile request cannot overtake the task's launch.
    this.#last = this.#last.then(async () => {
      if (this.#link !== link) return;
      const answer = await requestBytes({ url: link.url, headers, body, timeoutMs: 10_000 }).catch(
        () => undefined,
      );
      if (answer?.status !== 202) link.close();
    });
  }
}
