/** Who is asked for the files of a host: anybody may tell whether it speaks TLS, and only root reads its key. */
import { expect, test } from "vitest";
import { credentialsOf, identityOf, speaksTls } from "../../../src/cluster/operations/host-identity.ts";
import type { Become } from "../../../src/provisioning/transport/become-methods.ts";
import type { Frame, Session } from "../../../src/provisioning/transport/session.ts";

const root: Become = { user: "root", method: "sudo" };
const end = "-----END CERTIFICATE-----\n";

/** `ofRoot` is what root reads there; the login user reads nothing. */
function host(isTls: boolean, ofRoot: string) {
  const asked: (Become | null)[] = [];
  const shell = async (who: Become | null) => {
    asked.push(who);
    const answer = ({ script }: Frame) => ({
      code: script === speaksTls && !isTls ? 1 : 0,
      stdout: Buffer.from(who === null ? "" : ofRoot),
    });
    return { exchange: async (frames: readonly Frame[]) => frames.map(answer) };
  };
  return { session: { shell } as unknown as Session, asked };
}

test("the key is read as root", async () => {
  const { session } = host(true, `-----END PRIVATE KEY-----\n${end}ca\n${end}`);
  expect(String((await identityOf(session, root))?.ca)).toBe(`ca\n${end}`);
});

test("nobody needs to be root where the links are plain text", async () => {
  const { session, asked } = host(false, "");
  expect([await identityOf(session, root), asked]).toEqual([undefined, [null]]);
});

test("Marathon's password is read as root", async () => {
  expect(await credentialsOf(host(false, "ann:secret\n").session, root, "/file")).toBe("ann:secret");
});
