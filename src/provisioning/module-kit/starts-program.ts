/** Tells from the text of a command or script whether something goes on after its end (rule: time to start). */
import { withoutReadOnlyCommands } from "./read-only-commands.ts";

const startingCommand = new RegExp(
  [
    String.raw`\s(?:start|restart|reload|--now|--daemon(?:ize)?|--detach)(?![\w./-])`,
    String.raw`\b(?:nohup|setsid|start-stop-daemon|systemd-run|screen -d|tmux new)`,
    String.raw`\b(?:docker|podman)\b.{0,500} -[it]*d[it]*\b`,
    String.raw`[^&|<>]&(?:[\s)]|$)`,
    String.raw`(?:start|stop|shutdown)[\w-]{0,50}\.sh\b`,
    // What is killed holds its port a little longer.
    String.raw`\b(?:kill|pkill|killall) (?!-0)`,
  ].join("|"),
);
/** Also matches inside quoted scripts, such as the argument of `su -c`. */
const mereWords = /\becho [^;&|\n]*|^[ \t]*#.*/gm;
/** The `cmd` of a module of others is a host's word, of any length. */
const searchedLength = 65_536;

export function startsProgram(command: string | readonly string[]): boolean {
  const text = typeof command === "string" ? command : command.join(" ");
  const searched = text.slice(0, searchedLength);
  if (!startingCommand.test(searched)) return false;
  const active = withoutReadOnlyCommands(searched === text ? command : searched);
  return startingCommand.test(active.replace(mereWords, ""));
}
