import { afterAll, expect, test } from "vitest";
import { HostTls } from "../../../../src/scheduler/host-tls.ts";
import {
  ingressClientIn,
  ingressHeader,
  ingressProof,
} from "../../../../src/scheduler/http/access/ingress-header.ts";
import { requestBytes } from "../../../../src/scheduler/http/client/http-client.ts";
import { createServer } from "../../../../src/scheduler/http/http-server.ts";
import { textResponse } from "../../../../src/scheduler/http/response.ts";
import { TestCa } from "../../../support/certificates.ts";

const [ca, otherCa] = [new TestCa(), new TestCa()];
afterAll(() => {
  for (const one of [ca, otherCa]) one.remove();
});
const master = new HostTls(ca.certify({ role: "master" })).files;
const agent = new HostTls(ca.certify({ role: "slave" })).files;

test("any host of the cluster can name a client", () => {
  for (const files of [master, agent])
    expect(ingressClientIn(`192.0.2.1 ${ingressProof(files)}`, master)).toBe("192.0.2.1");
});

test("another cluster's host, a certificate without its key, or a malformed header names no client", () => {
  const stranger = new HostTls(otherCa.certify({ role: "master" })).files;
  const proofs = [ingressProof(stranger), ingressProof({ ...master, key: stranger.key }), "x.y", ""];
  for (const proof of proofs) expect(ingressClientIn(`192.0.2.1 ${proof}`, master)).toBeUndefined();
  expect(ingressClientIn(`nobody ${ingressProof(master)}`, master)).toBeUndefined();
});

test("a proof is kept while it is valid, so that HAProxy is not reloaded", () => {
  const proof = ingressProof(master);
  expect(ingressProof(master, `set-header "${proof}"`)).toBe(proof);
  const replaced = ingressProof(master, `${proof.split(".")[0]}.damaged`);
  expect(ingressClientIn(`192.0.2.1 ${replaced}`, master)).toBe("192.0.2.1");
});

test("a daemon without an API host name denies the ingress even its public paths", async () => {
  const server = createServer({
    routes: [{ method: "GET", path: "/ping", handle: () => textResponse(200, "") }],
  });
  const { port } = await server.listen(0, "127.0.0.1");
  const url = `http://127.0.0.1:${port}/ping`;
  const response = await requestBytes({ url, headers: { [ingressHeader]: "check" } }).finally(() =>
    server.close(),
  );
  expect(response.status).toBe(403);
});
