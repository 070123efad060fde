import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { ask, sshOptionsFrom, summarizeResults } from "../../session-helpers.ts";
import { startSshd } from "../../sshd.ts";
import { key, knownHosts, openSessionAtSshd, withSshd } from "../../sshd-fixture.ts";

withSshd();

test("the main and a separate connection get the variables that sshd accepts, after one that it declines", async () => {
  const sshd = await startSshd([readFileSync(`${key}.pub`, "utf8")], ["AcceptEnv APP_*", "MaxSessions 1"]);
  onTestFinished(sshd.stop);
  const sshOptions = sshOptionsFrom(`UserKnownHostsFile ${knownHosts}\nSetEnv OTHER=x APP_A=a APP_B=b`);
  const session = await openSessionAtSshd({ port: sshd.port, sshOptions });
  const shells = [await session.shell(null), await session.shell({ user: "nobody", method: "su" })];
  for (const shell of shells)
    expect(summarizeResults(await shell.exchange([ask('echo "$APP_A$APP_B-$OTHER"')]))).toEqual(["0:ab-\n|"]);
  expect(sshd.log().match(/Accepted publickey/g)).toHaveLength(2);
});
