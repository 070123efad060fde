/** How network.sh waits for wireguard-go on a host whose kernel lacks WireGuard. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { packageRoot } from "../../support/provision.ts";
import { because } from "../../support/skip-reasons.ts";
import { canLinkHosts, LinkedHosts } from "./linked-hosts.ts";

const script = join(packageRoot, "roles/cluster-network/files/network.sh");
const socket = "/var/run/wireguard/provision-wg.sock";

describe.skipIf(because(!canLinkHosts() && "it needs root, WireGuard's tools and /dev/net/tun"))(
  "waiting for wireguard-go",
  () => {
    let hosts: LinkedHosts;

    beforeAll(async () => {
      hosts = await LinkedHosts.start();
      await hosts.add("a1", 1);
    });
    afterAll(() => hosts?.remove());

    test("keeps a control socket that is bound but not yet listening", () => {
      const output = hosts.shell(
        "a1",
        `mkdir -p /var/run/wireguard
        python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("${socket}")'
        timeout 1 bash '${script}' link || echo "exit $?"
        ls /var/run/wireguard`,
      );
      expect(output).toBe("exit 124\nprovision-wg.sock");
    });

    test("fails if the daemon has exited", () => {
      const output = hosts.shell(
        "a1",
        `true & wait
        MAINPID=$! timeout 10 bash '${script}' link 2>&1 || echo "exit $?"`,
      );
      expect(output).toBe("wireguard-go exited before it opened its control socket\nexit 1");
    });
  },
);
