import { expect, test } from "vitest";
import { farCommand } from "../../../src/provisioning/engine/machine/check-rsync-command.ts";

const planned = (options: readonly string[], sends = false) => ({
  argv: ["rsync", "--archive", "--delay-updates", ...options, "--out-format=%i %n", "/a/", "web:/srv/a b"],
  far: { rsync: "rsync", path: "/srv/a b", sends },
});
const push = "rsync --server -logDtprze.iLsfxCIvu --log-format=%i";

test("what the task has is run, with its words quoted anew", () => {
  expect(farCommand(`${push} --delay-updates . /srv/a\\ b`, planned([]))).toBe(
    `rsync --server -logDtprze.iLsfxCIvu --log-format=%i --delay-updates . '/srv/a b'`,
  );
  expect(farCommand(`${push} --link-dest /old . /srv/a\\ b`, planned(["--link-dest=/old"]))).toContain(
    "/old",
  );
  expect(farCommand("rsync --server --sender -logDtpre.LsfxCIvu . /srv/a\\ b", planned([], true))).toContain(
    "--sender",
  );
});

test.each([
  ["another program", "sh -c id"],
  ["another program with the same words", "other --server . /srv/a\\ b"],
  ["quotes without an end", `${push} . '/srv/a b`],
  ["a path in the place of the dot", `${push} /etc /srv/a\\ b`],
  ["another path", `${push} . /root/.ssh`],
  ["a path more", `${push} . /etc /srv/a\\ b`],
  ["a command behind it", `${push} . /srv/a\\ b; id`],
  ["the other way", "rsync --server --sender -logDtpre.LsfxCIvu . /srv/a\\ b"],
  ["an option that the task lacks", `${push} --log-file=/etc/cron.d/x . /srv/a\\ b`],
  ["through links to folders", "rsync --server -logDtprKe.iLsfxCIvu . /srv/a\\ b"],
  ["paths that come later", "rsync --server -slogDtpre.iLsfxCIvu"],
])("a host that asks for %s gets nothing", (_, asked) => {
  expect(farCommand(asked, planned([]))).toBeUndefined();
});

test.each<[string, string[], boolean, boolean]>([
  ["-logDtprzcLdnHv", [], false, true],
  ["-re", [], false, true],
  ["-rKX", ["-KX"], false, true],
  ["-rK", ["--exclude=K", "-K/x", "a-K"], false, false],
  ["--suffix ''", ["--suffix="], false, true],
  ["--suffix 'a\nb'", ["--suffix=a\nb"], false, true],
  ["--delete", ["/x--delete=1"], false, false],
  ["--delete -r", [], false, false],
  ["-r--delete", [], false, false],
  ["--sender --remove-source-files -r", [], true, false],
  ["-r", [], true, false],
  ["--sender", ["--sender"], false, false],
])("the options %j for a task with %j (the far end sends: %s) are run: %s", (asked, own, sends, isRun) => {
  expect(farCommand(`rsync --server ${asked} . '/srv/a b'`, planned(own, sends)) !== undefined).toBe(isRun);
});

test("no letter that the task lacks is let through", () => {
  const isRun = (letter: string) =>
    farCommand(`rsync --server -${letter} . '/srv/a b'`, planned([])) !== undefined;
  const letters = [..."abcdfghijklmnopqrstuvwxyz"].flatMap((letter) => [letter, letter.toUpperCase()]);
  expect(letters.filter(isRun).join("")).toBe("cdDgHlLnoprtvz");
});
