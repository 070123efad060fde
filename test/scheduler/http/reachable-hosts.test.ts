import { expect, onTestFinished, test, vi } from "vitest";
import { hostAddresses } from "../../../src/scheduler/host-addresses.ts";
import { QueryParams } from "../../../src/scheduler/http/query-params.ts";
import { hostOrAddressForBrowser, reachableHostsRoute } from "../../../src/scheduler/http/reachable-hosts.ts";
import { requestWith } from "./fake-request.ts";

test.each([
  ["s1", false, "10.0.0.5", "10.0.0.5"],
  ["s1", false, "10.127.0.5", "10.127.0.5"],
  ["s1", false, "::12", "::12"],
  ["s1", false, "127.0.1.1", "s1"],
  ["s1", false, "fd00::1", "fd00::1"],
  ["s1.example", false, "10.0.0.5", "s1.example"],
  ["s1", false, "::1", "s1"],
  ["s1", true, "127.0.1.1", "127.0.1.1"],
  ["s1", true, undefined, "s1"],
])(
  "a browser gets a host's IP address if it may not resolve the name (host: %s; same network: %s; address: %s; link: %s)",
  async (host, isNear, address, reached) => {
    expect(await hostOrAddressForBrowser(host, isNear, { find: async () => address })).toBe(reached);
  },
);

test.each([
  ["[fd00::12]:5050", "fd00::12"],
  ["[fd00:1:2:3:4:5:6:7]:80", "fd00:1:2:3:4:5:6:7"],
  ["[fd00::12]", "fd00::12"],
  ["10.0.0.1", "::ffff:10.0.0.1"],
])(
  "a browser that opened the page as %s, on a server with the address %s, gets the addresses of at most a hundred hosts",
  async (host, localAddress) => {
    const find = vi.spyOn(hostAddresses, "find").mockResolvedValue("10.0.0.5");
    onTestFinished(() => find.mockRestore());
    const names = ["x".repeat(253), ...Array.from({ length: 100 }, (_, at) => `s-${at}.example`)];
    const query = new QueryParams(
      ["", "x".repeat(254), "a/b", ...names].map((name) => `host=${name}`).join("&"),
    );
    const request = Object.assign(requestWith({ host }), { query });
    Object.assign(request.socket, { localAddress });
    const json = Object.fromEntries(names.slice(0, 100).map((name) => [name, "10.0.0.5"]));
    expect(await reachableHostsRoute("/").handle(request)).toEqual({
      status: 200,
      headers: {},
      body: { json },
    });
  },
);
