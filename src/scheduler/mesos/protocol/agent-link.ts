/**
 * The protocol between the built-in agent and master.
 *
 * The agent opens one stream with `POST /api/v1/agent-link`. The body is an AgentRegistration, and the response is a RecordIO
 * stream of AgentCommand. The agent posts its messages to `/api/v1/agent-link/messages` with the stream's ID.
 *
 * A newer stream closes the older one. A message for a closed stream gets 410, and the agent registers again with
 * everything that it runs. A command on a closed stream is never executed, so the registration is authoritative.
 */

import { z } from "zod";
import { frameworkInfoSchema } from "./framework.ts";
import { hostNameSchema } from "./host-name.ts";
import { masterInfoSchema } from "./master-info.ts";
import { attributeSchema, resourceSchema } from "./resource.ts";
import { resourceOperationSchema } from "./scheduler-call.ts";
import {
  executorInfoSchema,
  killPolicySchema,
  taskInfoSchema,
  taskStates,
  taskStatusSchema,
} from "./task.ts";
import { agentIdSchema, durationSchema, hasValidId, idSchema, integerSchema, listOf } from "./wire.ts";

/** The capabilities of every agent, as `/state` shows them. */
export const agentCapabilities = ["MULTI_ROLE", "RESERVATION_REFINEMENT"] as const;

/**
 * Version 2 added reservations, persistent volumes, volume sources and secrets. Older agents send no version.
 * Version 3 added custom executors.
 * Version 4 added the mode and owner of secret files.
 * Version 5 added shared volumes, group networks, secret archives and the OOM order.
 * Version 6 added secrets inside commands, and a subnet for each set of Compose networks.
 */
export const agentProtocolVersion = 6;
export const supportsPlaceholders = (version: number | undefined): boolean => (version ?? 1) >= 6;
export const supportsNetworkSets = (version: number | undefined): boolean => (version ?? 1) >= 6;
export const supportsSecretArchives = (version: number | undefined): boolean => (version ?? 1) >= 5;
export const supportsOwnExit = (version: number | undefined): boolean => (version ?? 1) >= 5;
export const supportsOomOrder = (version: number | undefined): boolean => (version ?? 1) >= 5;
export const supportsGroupNetworks = (version: number | undefined): boolean => (version ?? 1) >= 5;
export const supportsSharedVolumes = (version: number | undefined): boolean => (version ?? 1) >= 5;
export const supportsSecretFileSettings = (version: number | undefined): boolean => (version ?? 1) >= 4;
export const supportsExecutors = (version: number | undefined): boolean => (version ?? 1) >= 3;

export const agentLinkPath = "/api/v1/agent-link";
export const agentMessagesPath = "/api/v1/agent-link/messages";
/**
 * A `GET` on any master returns a RecordIO stream that announces the leader, on each change and every few seconds. A
 * master that cannot reach ZooKeeper closes the stream.
 */
export const leaderAnnouncementPath = "/api/v1/agent-link/leader";
export const leaderAnnouncementIntervalMs = 3_000;
export const leaderAnnouncementSchema = z.object({ leader: masterInfoSchema.optional() });
export const streamIdHeader = "Mesos-Stream-Id";
/**
 * A master that sends this header on a stream accepts a list of messages or calls in one request. The value is the
 * list's maximum length. Batching matters because a thousand launches per second produce four thousand messages.
 * Upstream masters accept only one call per request.
 */
export const batchSizeHeader = "Provision-List";
export const maxBatchSize = 500;
/**
 * Names the protocol to which an agent may upgrade a POST to `agentMessagesPath`: see http/streams/line-channel.ts. Each line is a
 * JSON list of messages. Older masters omit the header, and older agents ignore it.
 */
export const channelHeader = "Provision-Channel";

const unusable = { error: "it has an invalid ID" };

const agentInfoSchema = z.object({
  hostname: hostNameSchema,
  ip: hostNameSchema,
  port: z.int().min(0).max(65_535),
  resources: z.array(resourceSchema).default([]),
  attributes: z.array(attributeSchema).default([]),
  version: z.string(),
});
export type AgentInfo = z.infer<typeof agentInfoSchema>;

/** IDs on this link become directory and ZooKeeper node names, so they must be valid as such. */
const frameworkSchema = frameworkInfoSchema.refine(({ id }) => hasValidId(id), unusable);
const taskSchema = taskInfoSchema.refine(
  ({ task_id, executor }) => hasValidId(task_id) && hasValidId(executor?.executor_id),
  unusable,
);

/** A custom executor that has not exited. `info` is redacted: without secrets, and limited in size. */
const executorReportSchema = z.object({
  framework_id: idSchema,
  info: executorInfoSchema.refine(({ executor_id }) => hasValidId(executor_id), unusable),
  /** The `executor_digest` of the LAUNCH that started it. */
  digest: z.string().max(255).optional(),
});
export type ExecutorReport = z.infer<typeof executorReportSchema>;

const executorIds = { framework_id: idSchema, executor_id: idSchema };

/** A task as an agent reports it. The master rebuilds its tasks from these reports. */
const taskReportSchema = z.object({
  framework_id: idSchema,
  info: taskSchema,
  /** The newest state, acknowledged or not. */
  state: z.enum(taskStates),
  statuses: z.array(taskStatusSchema).default([]),
});
export type TaskReport = z.infer<typeof taskReportSchema>;

/**
 * The maximum number of tasks on one agent. It is more than a host can run, however small the tasks are. A registration
 * may list twice as many, because it includes ended tasks.
 */
export const maxRunningTasks = 2_500;
const maxTasks = 2 * maxRunningTasks;
export const maxExecutors = maxRunningTasks;
const maxFrameworks = 500;

export const agentRegistrationSchema = z.object({
  /** The agent's ID, which survives agent restarts. Absent until a master has assigned one. */
  agent_id: z.object({ value: agentIdSchema }).optional(),
  /**
   * `boot` identifies the agent process and `attempt` counts its streams, so that a delayed registration cannot replace
   * a newer one.
   */
  boot: z.string(),
  attempt: integerSchema,
  info: agentInfoSchema,
  /**
   * True if the agent supports the MESSAGE command. An older agent omits this field, and would close its stream on that
   * command.
   */
  takes_messages: z.boolean().optional(),
  link_version: z.int().optional(),
  /** Dynamic reservations and persistent volumes. `info.resources` shows the agent without them. */
  reserved: z.array(resourceSchema).optional(),
  tasks: listOf(taskReportSchema, maxTasks),
  executors: z.array(executorReportSchema).max(maxExecutors).optional(),
  frameworks: listOf(frameworkSchema, maxFrameworks),
});
export type AgentRegistration = z.infer<typeof agentRegistrationSchema>;

export const agentCommandSchema = z.discriminatedUnion("type", [
  z.object({
    type: z.literal("REGISTERED"),
    agent_id: idSchema,
    master_info: masterInfoSchema,
    /** The agent considers the stream dead after this long without a ping. */
    silence_limit_ms: z.number(),
    /** The master's protocol version. Masters before version 3 send none. */
    link_version: z.int().optional(),
  }),
  z.object({ type: z.literal("PING") }),
  z.object({
    type: z.literal("LAUNCH"),
    framework: frameworkSchema,
    task: taskSchema,
    /**
     * Tells the agent to start `task.executor`. The master has counted the executor's resources, and frees them at
     * EXECUTOR_EXITED. Without this flag the agent starts no executor, so it drops the task if the executor has just
     * exited.
     */
    launch_executor: z.boolean().optional(),
    /** A hash of the full ExecutorInfo. The agent only stores it and reports it to the next leading master. */
    executor_digest: z.string().max(255).optional(),
  }),
  z.object({ type: z.literal("EXECUTOR_MESSAGE"), ...executorIds, data: z.string() }),
  z.object({
    type: z.literal("SHUTDOWN_EXECUTOR"),
    ...executorIds,
    max_grace_period: durationSchema.optional(),
  }),
  z.object({
    type: z.literal("KILL"),
    framework_id: idSchema,
    task_id: idSchema,
    kill_policy: killPolicySchema.optional(),
    /** Caps the grace period, even for a kill that is already in progress. Added in protocol version 3. */
    max_grace_period: durationSchema.optional(),
  }),
  z.object({
    type: z.literal("ACKNOWLEDGE"),
    framework_id: idSchema,
    task_id: idSchema,
    uuid: z.string(),
  }),
  /** A message to a command task's executor, which is the agent itself; see check-change.ts. */
  z.object({ type: z.literal("MESSAGE"), framework_id: idSchema, task_id: idSchema, data: z.string() }),
  /** The agent checkpoints the combined result and replies APPLIED, or else ends the stream. */
  z.object({ type: z.literal("APPLY"), sequence: z.int(), operations: z.array(resourceOperationSchema) }),
  z.object({ type: z.literal("SHUTDOWN_FRAMEWORK"), framework_id: idSchema }),
  /** The agent has been removed permanently. It must kill its tasks and register under a new ID. */
  z.object({ type: z.literal("SHUTDOWN"), message: z.string() }),
]);
export type AgentCommand = z.infer<typeof agentCommandSchema>;

export const agentMessageSchema = z.discriminatedUnion("type", [
  z.object({ type: z.literal("PONG") }),
  z.object({ type: z.literal("APPLIED"), sequence: z.int() }),
  z.object({ type: z.literal("EXECUTOR_MESSAGE"), ...executorIds, data: z.string() }),
  /**
   * Reports an executor's exit. Sent only once; the next registration omits the executor. `status` is a wait(2) status.
   */
  z.object({ type: z.literal("EXECUTOR_EXITED"), ...executorIds, status: z.int().optional() }),
  z.object({
    type: z.literal("UPDATE"),
    framework_id: idSchema,
    status: taskStatusSchema,
    /** The task's current state. `status` may be an older update that is still unacknowledged. */
    latest_state: z.enum(taskStates),
  }),
]);
export type AgentMessage = z.infer<typeof agentMessageSchema>;
