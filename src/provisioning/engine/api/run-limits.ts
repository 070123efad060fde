import { defaultActions, defaultForks, thisMachine } from "./default-forks.ts";

/** Every limit of a run, with its unit. */
export const limits = {
  /** Hosts that are worked on at once, unless -f says otherwise: what this machine can carry. */
  get forks(): number {
    return defaultForks(thisMachine());
  },
  /** And those of them for which an action plugin works at once. */
  get actions(): number {
    return defaultActions(thisMachine());
  },
  /** Connections being opened at once; transport/ paces them for each address, as sshd drops beyond MaxStartups. */
  connectsAtOnce: 40,
  connectTimeoutMs: 10_000,
  /** Tasks follow each other so long before the event loop gets a turn. */
  busyMs: 100,
  /** And so many items of a loop. */
  busyItems: 4,
  /** The longest timeout that a user may set. */
  longestTimeoutMs: 86_400_000,
  /** A question that was asked ahead and takes longer is given up, and asked at its task's turn. */
  aheadQuestionTimeoutMs: 20_000,
  /** Of the engine's own questions. */
  questionTimeoutMs: 120_000,
  /** Where hosts go by themselves, they wait so long for the others' first contact, and then begin without them. */
  commonStartMs: 2_000,
  /** Of a task's, without a `timeout`: it may search a whole disk, or sum up an image. */
  taskQuestionTimeoutMs: 3_600_000,
  /** A step without a `timeout`. Ansible ends none, and a database may take days to be restored. */
  stepTimeoutMs: 14 * 86_400_000,
  /** Answers about services, ports, processes and scripts are believed for so long. */
  volatileAnswerAgeMs: 10_000,
  /** All other answers expire too, as somebody else may be at work on the host. */
  steadyAnswerAgeMs: 60_000,
  /** A step that takes longer on any host makes the answers of all hosts old (rule: answers age). */
  slowStepMs: 5_000,
  /** Tasks that are looked at ahead of the one at hand, and questions in one message. */
  aheadTasks: 400,
  aheadQuestions: 4_000,
  /** A host that is being changed forgets its answers with each message: a short look is enough. */
  aheadTasksWhileChanging: 25,
  /** Tasks and items of one dear module that a message asks for again: more might be old before they are all answered. */
  aheadDearAgain: 32,
  planRounds: 5,
  /** Items of one loop that are looked at ahead. */
  aheadLoopItems: 2_000,
  /** Items of a loop whose steps travel in one message, and the content of their files. */
  bulkItems: 1_000,
  bulkBytes: 262_144,
  /** Content of small files in one message. */
  segmentBytes: 1_048_576,
  /** Content of large files in one message of several items: it is sent again if the connection ends on the way. */
  bulkStreamedBytes: 16_777_216,
  /** Content that is held for files that several items edit, until each item was told. */
  bulkHeldBytes: 33_554_432,
  /** A file that includes itself is how several tasks are tried again, often a hundred times. */
  includeDepth: 250,
  fetchBytes: 4 * 1024 ** 3,
  /** The most that rsync may print for one task. */
  rsyncOutputBytes: 67_108_864,
  reconnectPauseMs: 1_000,
  /** The pause doubles up to this while the host of a job is away: `ufw limit` shuts out who comes six times in 30 s. */
  jobPauseMs: 8_000,
  /** A job's host ends it at its limit, and gets so long to say that. */
  jobGraceMs: 3_000,
  /** From an interrupt until connections are closed: programs on the hosts are ended meanwhile. */
  interruptGraceMs: 3_000,
  shownStderrLines: 20,
  /** What Ansible takes for a task over ssh, on a quick day. */
  ansibleTaskMs: 500,
  /** So long after a program's start, tasks keep to that pace (rule: time to start). */
  timeToStartMs: 2_000,
  /** So long after it, a request that finds nobody listening is sent again. */
  timeToListenMs: 5_000,
  untilRetries: 3,
  untilDelayMs: 5_000,
  /** Files of the controller up to this size travel inside the message. */
  inlineBytes: 262_144,
  /** A file of the controller that a request sends is held in memory. */
  bodyBytes: 1024 ** 3,
  /** Files and roles that --syntax-check follows includes into. */
  checkedIncludes: 2_000,
} as const;
