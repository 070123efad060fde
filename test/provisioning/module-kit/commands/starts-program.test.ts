import { expect, test } from "vitest";
import { startsProgram } from "../../../../src/provisioning/module-kit/commands/starts-program.ts";

type Command = string | readonly string[];

test.for<Command>([
  ["grep", "-c", "start", "log"],
  ["grep", "a; kill b & c", "log"],
  ["sh", "-c", "grep start log"],
  "/bin/grep -E 'x| restart |nohup' log 2>&1 | wc -l",
  'grep "it\'s a; start" log |& tail',
  "cat nohup.out; ls /opt/web/startup.sh",
  "LC_ALL=C sudo -u web timeout 5 grep start log",
  "if ! grep -q \\\n reload log; then exit 1; fi",
  'count=$(grep -c start log); test "$(grep start log)"',
  "find . -name start -exec grep restart {} +",
  "docker ps | cut -d ' ' -f 1",
  "git -C app log --grep restart",
  "make # then start it",
])("the command %j is not classified as starting or stopping a program", (command) => {
  expect(startsProgram(command)).toBe(false);
});

test.for<Command>([
  ["service", "web", "start"],
  ["bash", "-ec", "grep -q up log || service web start"],
  "grep -q up log && sudo systemctl restart web",
  "# don't wait\ncat log\n./web --daemon",
  "tail -f log >copy &",
  'test "$(service web start)"',
  "pgrep web | xargs kill -9",
  "kill $(cat web.pid)",
  "find . -name web -exec {} start \\;",
  "awk '{ system(\"kill \" $1) }' pids",
  "su web -c './web start'",
  "docker run --name $(cat name) -d web",
  "nohup cat fifo",
])("the command %j is classified as possibly starting or stopping a program", (command) => {
  expect(startsProgram(command)).toBe(true);
});
