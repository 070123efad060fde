import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../../../src/base/data/json.ts";
import {
  assignedRoutesAndServersIn,
  bindsIn,
} from "../../../../src/scheduler/haproxy-bridge/config/config-text.ts";
import { renderHaproxy } from "../../../../src/scheduler/haproxy-bridge/config/render-haproxy.ts";
import { problemLine } from "../../../../src/scheduler/haproxy-bridge/problem.ts";
import { readServedApps, type ServedApp } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { haproxyCases, renderCase } from "../../../support/haproxy-cases.ts";
import fc from "../../../support/property.ts";

const golden = join(import.meta.dirname, "../../../golden/discovery");

describe("haproxy.cfg", () => {
  test.each(haproxyCases)("matches the golden file for the case $name: $says", async (each) => {
    const { text, problems } = renderCase(each);
    const told = problems.map((problem) => `# ${problemLine(problem)}\n`).join("");
    await expect(`${text}${told}`).toMatchFileSnapshot(join(golden, `${each.name}.cfg`));
  });

  test("does not depend on the order of Marathon's response, and servers keep their names", () => {
    const [each] = haproxyCases.filter(({ name }) => name === "master");
    const apps = readServedApps(each?.answer) ?? [];
    const turned = apps.map((app) => ({ ...app, instances: app.instances.toReversed() })).toReversed();
    const { text } = renderHaproxy(apps, { frontPort: 80 });
    expect(renderHaproxy(turned, { frontPort: 80 }).text).toBe(text);
    const fewer = apps.map((app) => ({ ...app, instances: app.instances.slice(1) }));
    const left = assignedRoutesAndServersIn(renderHaproxy(fewer, { frontPort: 80 }).text);
    expect([...left].filter((claim) => !assignedRoutesAndServersIn(text).has(claim))).toEqual([]);
  });

  const labelled = (id: string, labels: Record<string, string> = {}): ServedApp => ({
    id,
    labels,
    hasHealthChecks: false,
    ports: [{ servicePort: 10_000, protocol: "tcp", healthPath: undefined }],
    instances: [{ id: "one", host: "10.0.0.1", ports: [31_000], isHealthy: true }],
  });

  test("routes the path of an app with an invalid AUTH label to an empty backend, so that no other app receives it", () => {
    const labels = { HAPROXY_0_VHOST: "shop.com", HAPROXY_0_PATH: "/admin", HAPROXY_0_AUTH: "secret" };
    const { text } = renderHaproxy([labelled("/admin", labels)], { frontPort: 80 });
    expect(text).toContain("use_backend app:admin if { var(txn.host) -m str shop.com } { path_beg /admin }");
    expect(text).not.toMatch(/10[.]0[.]0[.]1|:10000/);
  });

  test.each([
    ["/example", "www.example.com"],
    ["/store", "example.com,www.example.com"],
  ])(
    "routes to the app %s by its VHOST names %s, even if the default host name of an older app /www also matches",
    (id, hosts) => {
      const before = assignedRoutesAndServersIn(renderHaproxy([labelled("/www")], { frontPort: 80 }).text);
      const apps = [labelled("/www"), labelled(id, { HAPROXY_0_VHOST: hosts, HAPROXY_0_PORT: "10001" })];
      const { text, problems } = renderHaproxy(apps, { frontPort: 80, before });
      expect(text).toMatch(/-m str www[.]example[.]com }.*label[)] -m str www }/s);
      expect(problems).toEqual([]);
    },
  );

  test("does not give the whole host name to an app whose PATH label is invalid", () => {
    const app: ServedApp = {
      id: "/api",
      labels: { HAPROXY_0_VHOST: "shop.example.com", HAPROXY_0_PATH: "api" },
      hasHealthChecks: false,
      ports: [{ servicePort: 0, protocol: "tcp", healthPath: undefined }],
      instances: [],
    };
    expect(renderHaproxy([app], { frontPort: 80 }).text).not.toContain("shop.example.com");
  });

  test.each([
    ["the heavier", { HAPROXY_0_BACKEND_WEIGHT: "999" }],
    ["with the root path", { HAPROXY_0_PATH: "/" }],
  ])("does not let a new app take another app's host name (new app: %s)", (_what, labels) => {
    const app = (id: string, more = {}): ServedApp => ({
      id,
      labels: { HAPROXY_0_VHOST: "www.example.com", ...more },
      hasHealthChecks: false,
      ports: [{ servicePort: 0, protocol: "tcp", healthPath: undefined }],
      instances: [],
    });
    const before = assignedRoutesAndServersIn(renderHaproxy([app("/shop")], { frontPort: 80 }).text);
    const api = { ...app("/api", { HAPROXY_0_PATH: "/api" }), instances: labelled("/api").instances };
    const apps = [app("/shop"), app("/thief", labels), api];
    const { text, problems } = renderHaproxy(apps, { frontPort: 80, before });
    const routes = [...text.matchAll(/use_backend app:(\w+) if .* www[.]example[.]com/g)];
    expect(routes.map(([, name]) => name)).toEqual(["api", "shop"]);
    expect(problems.map((problem) => problem.app)).toContain("/thief");
  });

  test.each([
    [undefined, 2],
    [1, 2],
    [20, 20],
    [86_400, 60],
  ])("turns a Marathon health check timeout of %s s into %i s", (timeoutSeconds, seconds) => {
    const check = { protocol: "HTTP", path: "/health", timeoutSeconds };
    const answer = { apps: [{ id: "/www", ports: [10_000], healthChecks: [check] }] } as JsonObject;
    const { text } = renderHaproxy(readServedApps(answer) ?? [], { frontPort: 80 });
    const [, ...checks] = text.match(/timeout check .*/g) ?? [];
    expect(checks).toEqual(Array(2).fill(`timeout check ${seconds}s`));
  });

  test("is rendered with the host names that need certificates: VHOST names, and app names in the ACME domain", () => {
    const app = (id: string, hosts: string): ServedApp => ({
      id,
      labels: { HAPROXY_0_VHOST: hosts },
      hasHealthChecks: false,
      ports: [{ servicePort: 0, protocol: "tcp", healthPath: undefined }],
      instances: [],
    });
    const apps = [
      app("/shop/web", "shop.example.com,*.example.com,10.0.0.1,shop,a_b.example.com"),
      app("/thief", "shop.example.com"),
    ];
    expect(renderHaproxy(apps, { frontPort: 80, acmeDomain: "apps.example.com" }).hosts).toEqual([
      { host: "shop.example.com", app: "/thief" },
      { host: "thief.apps.example.com", app: "/thief" },
      { host: "web-shop.apps.example.com", app: "/shop/web" },
    ]);
    expect(renderHaproxy(apps, {}).hosts).toEqual([]);
  });

  test("has room for every app's first port, even if other apps have thousands of ports", () => {
    const app = (id: string, first: number, count: number): ServedApp => ({
      id,
      labels: {},
      hasHealthChecks: false,
      ports: Array.from({ length: count }, (_, index) => ({
        servicePort: first + index,
        protocol: "tcp",
        healthPath: undefined,
      })),
      instances: [],
    });
    const many = Array.from({ length: 45 }, (_, index) => app(`/a${index}`, 10_000 + index * 100, 100));
    const before = assignedRoutesAndServersIn(renderHaproxy(many, {}).text);
    const { text, problems } = renderHaproxy([...many, app("/late", 9_000, 1)], { before });
    expect(bindsIn(text)).toHaveLength(4_000);
    expect(bindsIn(text)).toContain("*:9000");
    expect(problems.map(problemLine)).toContain(
      'app "/a44": 12 service ports are unavailable: the cluster\'s limit is 4000',
    );
  });

  test("contains only lines from the template and binds no port twice, whatever Marathon returns", async () => {
    const nasty = fc.oneof(
      fc.string(),
      fc.constantFrom(
        "a\n bind *:1",
        "x } { ",
        "www",
        "/www",
        "/a/b",
        "*.a.com",
        "true",
        "10.0.0.1",
        "80",
        "\\",
        '"',
      ),
    );
    const app: fc.Arbitrary<ServedApp> = fc.record({
      id: nasty,
      labels: fc.dictionary(
        fc.constantFrom(
          "HAPROXY_0_VHOST",
          "HAPROXY_0_PATH",
          "HAPROXY_0_BALANCE",
          "HAPROXY_0_PORT",
          "HAPROXY_0_BIND_ADDR",
        ),
        nasty,
      ),
      hasHealthChecks: fc.boolean(),
      ports: fc.array(
        fc.record({
          servicePort: fc.integer({ min: 9_990, max: 10_010 }),
          protocol: fc.constantFrom("tcp", "udp"),
          healthPath: fc.option(nasty, { nil: undefined }),
        }),
        { maxLength: 2 },
      ),
      instances: fc.array(
        fc.record({
          id: nasty,
          host: nasty,
          ports: fc.array(fc.option(fc.integer(), { nil: undefined }), { maxLength: 2 }),
          isHealthy: fc.option(fc.boolean(), { nil: undefined }),
        }),
        { maxLength: 3 },
      ),
    });
    const known =
      /^($|# |(global|defaults|listen [\w.-]+|frontend [\w-]+|backend (app|health):[\w.:-]+)$| {4}(log|stats|chroot|user|group|daemon|max-spread-checks|load-server-state-from-file|mworker-max-reloads|no strict-limits|noreuseport|httpclient.ssl.verify|#|mode|retry-on|option|balance|retries|timeout|default-server|bind|http-check|http-request|use_backend|stick-table|cookie|server) ?)/;
    await fc.assert(
      fc.property(fc.array(app, { maxLength: 5 }), (apps) => {
        const { text } = renderHaproxy(apps, { frontPort: 80 });
        for (const line of text.split("\n")) expect(line).toMatch(known);
        const servers = text.split("\n").filter((line) => line.startsWith("    server "));
        for (const line of servers) expect(line.trim().split(/\s+/)).toHaveLength(3);
        const binds = [...text.matchAll(/^ +bind (\S+)$/gm)].map(([, bind]) => bind?.split(":").at(-1));
        expect(new Set(binds).size).toBe(binds.length);
      }),
    );
  });

  test("fails to render with a broken template, instead of being empty", () => {
    expect(() => renderHaproxy([], {}, "{{#if")).toThrow();
    expect(() => renderHaproxy([], {}, "{{nothing}}")).toThrow("nothing");
    expect(renderHaproxy([], {}, "ok {{connectTimeoutMs}}").text).toBe("ok 2000");
  });

  test("omits only the statistics page if its password could inject configuration", () => {
    for (const statsPassword of ["a\n    bind *:1", "a b", 'a"b', "a:b", ""]) {
      const { text, problems } = renderHaproxy([], { frontPort: 80, statsPassword });
      expect(text).not.toMatch(/listen stats|stats auth/);
      expect(text).toContain("frontend http-in");
      expect(problems.map(problemLine)).toEqual([expect.stringContaining("statistics page is disabled")]);
    }
  });

  test("is not rendered from a response that has no app list", () => {
    const answers: (JsonValue | undefined)[] = [undefined, null, "x", [], {}, { apps: {} }];
    for (const answer of answers) expect(readServedApps(answer)).toBeUndefined();
    expect(readServedApps({ apps: [1, null, {}] })).toHaveLength(1);
  });

  test("can be parsed for its bind addresses and servers", () => {
    const [each] = haproxyCases.filter(({ name }) => name === "master");
    const text = each === undefined ? "" : renderCase(each).text;
    const binds = ["127.0.0.1:9090", "*:80", "*:9091", "*:9000", "*:10000", "*:10002"];
    expect(bindsIn(text)).toEqual(binds);
    expect(assignedRoutesAndServersIn(text)).toContain("server www.instance-a._app.1:31002");
  });
});

test("without the access log, every HTTP frontend logs only failures", () => {
  const apps = readServedApps({
    apps: [{ id: "/www", ports: [10_000], labels: { HAPROXY_0_MODE: "http" } }],
  });
  const { text } = renderHaproxy(apps ?? [], { frontPort: 80, accessLog: false });
  expect(text.match(/option httplog\n +option dontlog-normal/g)).toHaveLength(3);
});

test("template values are not HTML-escaped", () => {
  expect(renderHaproxy([], { statsPassword: "a&b=<" }, "{{stats.password}}").text).toBe("a&b=<");
});
