/**
 * The user who acts: the become keywords. As in Ansible, ansible_become* variables of the host that is acted on win
 * over them.
 */
import { ProvisionError } from "../../../base/errors.ts";
import type { Become } from "../../transport/become-methods.ts";
import { becomeMethodNamed, becomeMethodWords, usualBecomeMethod } from "../../transport/become-methods.ts";
import { isTrue } from "../../vars/is-true.ts";
import type { HostPoint } from "../state/play-point.ts";
import { keyword } from "../state/statement-context.ts";
import { keywordValue } from "./keyword-values.ts";
import type { TaskVariables } from "./task-variables.ts";
import { variablesOfTarget } from "./variable-layers.ts";

const passwordNames = ["ansible_become_password", "ansible_become_pass", "ansible_sudo_pass"];

/** `target` is the host that is acted on. */
export function becomeOf(point: HostPoint, variables: TaskVariables, target = point.host): Become | null {
  const { play, around, task } = point;
  const own = variablesOfTarget(point, variables, target);
  const wanted = own.get("ansible_become") ?? keywordValue(point, "become", variables);
  const defaults = play.run.request.connection;
  if (!isTrue(wanted ?? defaults.become)) return null;
  const user =
    own.get("ansible_become_user") ?? keywordValue(point, "becomeUser", variables) ?? defaults.becomeUser;
  const named =
    own.get("ansible_become_method") ??
    keywordValue(point, "becomeMethod", variables) ??
    defaults.becomeMethod ??
    usualBecomeMethod;
  const method = becomeMethodNamed(named);
  if (method === undefined) {
    throw new ProvisionError({
      code: "bad-argument",
      action: `become ${String(user ?? "root")}`,
      state: `become_method is "${String(named)}"`,
      span: keyword(around, task, "becomeMethod")?.span,
      why: `become_method is ${becomeMethodWords}`,
    });
  }
  const password = passwordNames.map((name) => own.get(name)).find((value) => value !== undefined);
  const flags = own.get("ansible_become_flags") ?? keywordValue(point, "becomeFlags", variables);
  const flagWords =
    typeof flags === "string" && flags.trim() !== "" ? flags.trim().split(/\s+/) : defaults.becomeFlags;
  const exe = own.get("ansible_become_exe") ?? keywordValue(point, "becomeExe", variables);
  const secret = password === undefined || password === null ? defaults.becomePassword : String(password);
  if (secret !== undefined) play.run.request.secrets?.add(secret);
  return {
    user: String(user ?? "root"),
    method,
    password: secret,
    flags: flagWords,
    exe: typeof exe === "string" && exe !== "" ? exe : undefined,
  };
}
