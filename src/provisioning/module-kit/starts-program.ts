/** Tells from the text of a command or script whether something goes on after its end (rule: time to start). */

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
const mereWords = /\becho [^;&|\n]*|^[ \t]*#.*/gm;
/** The `cmd` of a module of others is a host's word, of any length. */
const searchedLength = 65_536;

export const startsProgram = (command: string): boolean =>
  startingCommand.test(command.slice(0, searchedLength).replace(mereWords, ""));
