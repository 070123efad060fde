import type { ModuleContext } from "../../module-kit/module.ts";

/** The variable stands for `executable` of ansible.cfg too. */
export const usualShell = ({ call }: ModuleContext): string =>
  String(call?.variable("ansible_shell_executable") ?? "/bin/sh");

/** For raw and script Ansible puts it into a command line as it stands, so `/bin/bash -l` works. For shell it does not. */
export const usualShellWords = (context: ModuleContext): readonly string[] =>
  usualShell(context).match(/\S+/g) ?? ["/bin/sh"];
