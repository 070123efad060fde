/**
 * What questions tell a host that it may not be meant to know. Any task may stop a host, so that is not told before its
 * own task's turn (rule: secrets wait).
 */
import type { Question } from "../../host/question.ts";
import { secretsOf } from "../../module-kit/argument-secrets.ts";
import type { ActingUser } from "../machine/acting-user.ts";
import type { TaskPoint } from "../state/hosts-at-statement.ts";
import { actingUserOfTask, type PreparedTask } from "./prepare-task.ts";

interface Asker {
  readonly actingUser: ActingUser;
  readonly noLog: boolean;
}

/** What goes with these questions for sure. */
export function secretsSent(
  { play, around }: TaskPoint,
  { actingUser: { env, become }, noLog }: Asker,
  questions: readonly Question[],
): readonly string[] {
  const { mask, isOwnRole } = play.run.request;
  // The toolkit's roles hide what files hold, which is in no question.
  const isHidden = noLog && isOwnRole?.(around.roles.at(-1)?.role) !== true;
  return [
    ...Object.entries(env).map(([name, value]) => `${name}=${value}`),
    ...(become?.password === undefined ? [] : [become.password]),
    ...(isHidden ? questions.map((question) => JSON.stringify(question)) : []),
    ...(mask?.isEmpty === false ? mask.foundIn(JSON.stringify(questions)) : []),
  ];
}

/**
 * What may go with them. A built-in module's script may hold any of its arguments, quoted in ways that the mask does not
 * know. Modules of others get theirs with the step.
 */
export function secretsAtStake(
  point: TaskPoint,
  prepared: PreparedTask,
  questions: readonly Question[],
): readonly string[] {
  const { module, args, given, noLog } = prepared;
  const sent = secretsSent(point, { actingUser: actingUserOfTask(prepared), noLog }, questions);
  if (module.judgesItself === true || !questions.some(({ of }) => of === "script")) return sent;
  const { mask } = point.play.run.request;
  const known = mask?.isEmpty === false ? mask.foundIn(JSON.stringify(Object.values(given))) : [];
  return [...sent, ...secretsOf(module.args, args), ...known];
}
