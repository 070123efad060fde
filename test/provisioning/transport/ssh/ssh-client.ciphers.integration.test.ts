import { once } from "node:events";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import type { Client, ClientChannel } from "ssh2";
import { expect, onTestFinished, test } from "vitest";
import { sshSettings } from "../../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import { connectSsh } from "../../../../src/provisioning/transport/ssh/ssh-client.ts";
import { sshPlan, withSshd } from "../sshd-fixture.ts";

withSshd();

interface Internals extends Client {
  readonly _protocol: { rekey(): void };
}

test.each(["aes128-gcm@openssh.com", "aes128-ctr", "chacha20-poly1305@openssh.com"])(
  "the cipher %s works, also after rekeying",
  async (cipher) => {
    const settings = await sshSettings(sshPlan());
    const algorithms = { ...settings.algorithms, cipher };
    const client = (await connectSsh({ ...settings, algorithms }, sshPlan())) as Internals;
    onTestFinished(() => void client.end());
    const greet = async () =>
      text(await promisify<string, ClientChannel>(client.exec.bind(client))("echo hello"));
    expect(await greet()).toBe("hello\n");
    client._protocol.rekey();
    await once(client, "handshake");
    expect(await greet()).toBe("hello\n");
  },
);
