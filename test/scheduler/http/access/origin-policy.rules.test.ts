import { describe, expect, test } from "vitest";
import type { TlsPeers } from "../../../../src/scheduler/host-tls.ts";
import { corsHeaders } from "../../../../src/scheduler/http/access/cors-headers.ts";
import {
  hostOf,
  isKnownHost,
  originOf,
  rejectCrossOrigin,
  rejectUnknownHost,
} from "../../../../src/scheduler/http/access/origin-policy.ts";
import { originOf as originOfPort } from "../../../../src/scheduler/http/origin.ts";
import { requestWith } from "../fake-request.ts";

test.each([
  ["http://a", "http://a"],
  ["http://a.evil", "http://c"],
  ["http://b", "http://b"],
  ["http://elsewhere", "http://c"],
  [undefined, "http://c"],
])("a request from the origin %s gets Access-Control-Allow-Origin: %s", (origin, allowed) => {
  const headers = corsHeaders(requestWith({ origin }), ["http://a", "http://b", "http://c"]);
  expect(headers["Access-Control-Allow-Origin"]).toBe(allowed);
});

test.each([
  ["[::1]:8080", true],
  ["a.cluster.example:80", true],
  ["m1.example", true],
  ["evil-m1.example", false],
  ["cluster.example.evil.example", false],
])(
  "the allow list m1.example, .cluster.example admits only those names, subdomains and IP addresses (Host %s, allowed: %s)",
  (host, isKnown) => {
    expect(isKnownHost(host, ["m1.example", ".cluster.example"], false)).toBe(isKnown);
  },
);

describe("a browser request", () => {
  const visit = {
    "sec-fetch-site": "cross-site",
    "sec-fetch-mode": "navigate",
    "sec-fetch-dest": "document",
  };
  test.each<[string, object, boolean]>([
    ["GET", visit, true],
    ["POST", visit, false],
    ["GET", { ...visit, "sec-fetch-mode": "no-cors" }, false],
    ["GET", { ...visit, "sec-fetch-dest": "iframe" }, false],
    ["POST", { "sec-fetch-site": "same-origin" }, true],
    ["GET", { referer: "http://evil/" }, true],
    ["POST", { referer: "http://evil/" }, false],
    ["GET", { origin: "http://reader" }, true],
    ["HEAD", { origin: "http://reader" }, true],
    ["DELETE", { origin: "http://reader" }, false],
    ["GET", { origin: "http://reader.evil" }, false],
    ["POST", { origin: "http://own.evil" }, false],
    ["POST", { origin: "http://ow" }, false],
    ["POST", { origin: "http://evil", referer: "http://own/" }, false],
    ["POST", { referer: "http://own/page" }, true],
    ["POST", { origin: "http://reader" }, false],
    ["POST", { origin: "http://own" }, true],
    ["POST", { origin: "https://own", "sec-fetch-site": "cross-site" }, false],
  ])(
    "a cross-origin request is denied unless it is a permitted read (method %s, headers %j, served: %s)",
    (method, headers, isServed) => {
      const judge = () =>
        rejectCrossOrigin(requestWith({ host: "own", ...headers }, "", method), {
          readers: ["http://reader"],
        });
      if (isServed) expect(judge).not.toThrow();
      else expect(judge).toThrow("Cross-origin request");
    },
  );
});

test("the Host check always allows localhost, allows private names only on a network listener, and denies unlisted public names", () => {
  const near = "internal local home.arpa intranet private corp home lan localdomain mesos consul"
    .split(" ")
    .map((end) => `a.${end}`);
  const own = ["localhost", "LocalHost.:", "my.app.localhost.", "10.0.0.1:80"];
  const far = [
    "a.evillocalhost",
    "localhost.com",
    ".localhost",
    "a.lan.com",
    "a.plan",
    "a.arpa",
    "a.b[",
    "a.cluster.example.com",
  ];
  const known = (isOnNetwork: boolean) =>
    [...own, "m1", ...near, ...far].filter((host) => isKnownHost(host, [".cluster.example"], isOnNetwork));
  expect([known(false), known(true)]).toEqual([own, [...own, "m1", ...near]]);
  expect([isKnownHost("any.example", ["*"], false), isKnownHost("*", ["a"], false)]).toEqual([true, false]);
});

test("an origin's host is lowercased and loses its default port, and an invalid URL has the origin null", () => {
  expect(["HTTPS://Ui:443", "http://ui:80", "ui:", "ui:8080", "ui:4430", "xhttp://ui"].map(hostOf)).toEqual([
    "ui",
    "ui",
    "ui",
    "ui:8080",
    "ui:4430",
    "xhttp://ui",
  ]);
  expect(["http://ui:81/a?b", "no address", undefined].map(originOf)).toEqual([
    "http://ui:81",
    "null",
    undefined,
  ]);
  expect([
    originOfPort({ host: "fd00::5", port: 1 }, undefined),
    originOfPort({ host: "m1", port: 2 }, {} as TlsPeers),
  ]).toEqual(["http://[fd00::5]:1", "https://m1:2"]);
});

test.each([
  [
    { host: "M1.example:80" },
    '"m1.example" is not an allowed host name for this server',
    "--allowed_hosts=m1.example",
  ],
  [{ origin: "http://evil" }, "Cross-origin request from http://evil denied", "X-Forwarded-Host"],
  [{ "sec-fetch-site": "cross-site" }, "Cross-origin request from another site denied", "X-Forwarded-Host"],
])("a request with the headers %j is denied with the reason and a fix", (headers, message, help) => {
  expect(() => {
    rejectUnknownHost(requestWith(headers), {}, false);
    rejectCrossOrigin(requestWith(headers), {});
  }).toThrow(expect.objectContaining({ status: 403, message, details: expect.stringContaining(help) }));
});

test.each([
  ["2001:db8:1:2:3:4:5:6", "http://[2001:db8:1:2:3:4:5:6]:80"],
  ["::ffff:10.0.0.1", "http://[::ffff:10.0.0.1]:80"],
  ["10.0.0.1", "http://10.0.0.1:80"],
])("port 80 of %s has the origin %s", (host, origin) => {
  expect(originOfPort({ host, port: 80 }, undefined)).toBe(origin);
});

test("a request with an empty Host header, as libprocess sends, is accepted", () => {
  expect(() => rejectUnknownHost(requestWith({ host: "" }), {}, false)).not.toThrow();
});

test("CORS never allows the X-Forwarded-Host header, however it is spelled", () => {
  const request = requestWith({ "access-control-request-headers": "a, X-Forwarded-Host , *,b" });
  expect(corsHeaders(request, ["*"])).toMatchObject({
    "Access-Control-Allow-Headers": "a,b",
    Vary: "Origin",
  });
});
