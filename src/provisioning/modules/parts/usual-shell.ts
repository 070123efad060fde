import type { ModuleContext } from "../../module-kit/module.ts";

/** The variable stands for `executable` of ansible.cfg too. */
export const usualShell = ({ call }: ModuleContext): string =>
  String(call?.variable("ansible_shell_executable") ?? "/bin/sh");
