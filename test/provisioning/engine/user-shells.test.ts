/** When the shells of those whom tasks become are ended. */
import { expect, test } from "vitest";
import { actingAsLogin } from "../../../src/provisioning/engine/machine/acting-user.ts";
import { UserShells } from "../../../src/provisioning/engine/machine/user-shells.ts";
import type { Step } from "../../../src/provisioning/host/step.ts";
import type { Become } from "../../../src/provisioning/transport/become-methods.ts";
import type { Session } from "../../../src/provisioning/transport/session.ts";

const as = (user: string) => ({ ...actingAsLogin, become: { method: "sudo", user } as Become });
const running = (...argv: string[]): readonly Step[] => [{ do: "run", why: "", argv }];

/** A machine on which these users have acted, and what is done to it from then on. */
async function usedBy(...users: string[]) {
  const done: string[] = [];
  const session = {
    shell: async () => undefined,
    retireShells: async (which: string) => void done.push(`end ${which}`),
  } as unknown as Session;
  const shells = new UserShells({
    session: async () => session,
    run: async (_as, [frame]) => {
      done.push(`wait for ${/for user in (.*?);/.exec(frame?.script ?? "")?.[1]}`);
      return [];
    },
  });
  for (const user of users) await shells.of(as(user));
  return { shells, done };
}

test("before a user is removed, shells of all but root are ended and waited for, once", async () => {
  const { shells, done } = await usedBy("root", "ann");
  await shells.makeWayFor(running("touch", "/a"));
  expect(done).toEqual([]);
  for (const _ of [1, 2]) await shells.makeWayFor(running("userdel", "ann"));
  expect(done).toEqual(["end non-root", "wait for ann"]);
});

test("root's shell is renewed only after what surely changes accounts, and nobody's after a plain user's step", async () => {
  const { shells, done } = await usedBy("root", "ann");
  await shells.renewAfter(running("usermod", "-G", "adm", "ann"), as("ann"));
  await shells.renewAfter(running("some-script"), as("root"));
  await shells.renewAfter(running("some-script"), as("root"));
  await shells.renewAfter(
    [{ do: "write", why: "", path: "/etc/group", from: { bytes: new Uint8Array() } }],
    as("root"),
  );
  expect(done).toEqual(["end non-root", "end all"]);
});
