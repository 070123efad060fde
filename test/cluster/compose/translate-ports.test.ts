import { describe, expect, test } from "vitest";
import type { Port, Project } from "../../../src/cluster/compose/project.ts";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import type { Facts } from "../../../src/cluster/compose/translation.ts";

interface Mapping {
  readonly containerPort: number;
  readonly servicePort: number;
  readonly hostPort: number;
  readonly labels: Readonly<Record<string, string>>;
}

/** Reads the short syntax as Compose does. */
function portOf(text: string): Port {
  const [numbers = "", protocol = "tcp"] = text.split("/");
  const [target, published, host_ip] = numbers.split(":").reverse();
  return { target: Number(target), protocol, ...(published && { published }), ...(host_ip && { host_ip }) };
}

/** `open` has "HOST:CONTAINER" for each port that outside clients reach. Host port 0 is an assigned one. */
function translate(ports: string, settings: object = {}, facts: Partial<Facts> = {}) {
  const web = { image: "web:1", ports: ports.split(" ").map(portOf), "x-provision": settings };
  const project: Project = {
    file: "compose.yml",
    directory: "/shop",
    model: { name: "shop", services: { web } },
    origins: { web: { literals: [], substitutions: [], mounts: {}, hasShortPorts: true } },
    variables: {},
    warnings: [],
  };
  const { group, problems, endpoints } = translateProject(project, { paths: new Map(), ...facts });
  const app = group.apps[0] as unknown as { internal: boolean; container: { portMappings: Mapping[] } };
  const mappings = app.container.portMappings;
  const open = mappings
    .filter(({ labels }) => !app.internal && labels["PROVISION_INTERNAL"] === undefined)
    .map(({ servicePort, hostPort, containerPort }) => `${servicePort || hostPort}:${containerPort}`);
  return { open, mappings, endpoints, texts: problems.map(({ severity, text }) => `${severity}: ${text}`) };
}

const hosts = ["shop.example.com"];

describe("a database port", () => {
  test.each([
    ["5432:5432", "0.0.0.0:5432:5432"],
    ["15432:5432", "0.0.0.0:15432:5432"],
    ["6379", "0.0.0.0:6379:6379"],
    ["9200:9200", "0.0.0.0:9200:9200"],
    ["11211:11211/udp", "0.0.0.0:11211:11211/udp"],
  ])("written as %s stays internal, with one note", (port, fix) => {
    expect(translate(port)).toMatchObject({
      open: [],
      endpoints: [],
      texts: [expect.stringMatching(`^note: .* stays inside the cluster; .* write "${fix}"$`)],
    });
  });

  test("is open on 0.0.0.0", () => {
    expect(translate("0.0.0.0:15432:5432")).toMatchObject({ open: ["15432:5432"], texts: [] });
  });

  test("is judged by the container's port", () => {
    expect(translate("5432:3000").open).toEqual(["5432:3000"]);
  });

  test("keeps its index, so that the labels of the next port stay with it", () => {
    const { open, mappings, endpoints } = translate("5672:5672 8000:80");
    expect(open).toEqual(["8000:80"]);
    expect(mappings.map(({ containerPort }) => containerPort)).toEqual([5672, 80]);
    expect(endpoints).toMatchObject([{ portIndex: 1 }]);
  });
});

describe("a service with host names", () => {
  test.each([
    ["3000", [], []],
    ["80:80", [], []],
    ["80:80 443:443", [], ["note: port 443 stays inside the cluster, because the cluster uses port 443"]],
    ["8106:80", ["8106:80"], []],
    ["8080:80", [], ["note: the cluster uses port 8080, so only the service's host names lead to it"]],
    ["3000 9001", [], ["note: port 9001 stays inside the cluster; to open it, name a free host port"]],
    ["3000 9001:9001", ["9001:9001"], []],
    ["3000 22", ["0:22"], []],
    ["15672:15672", [], ["note: database or broker port 15672"]],
  ])("and the ports %s opens %j", (ports, open, texts) => {
    const result = translate(ports, { hosts });
    expect(result).toMatchObject({ open, texts: texts.map((text) => expect.stringContaining(text)) });
    expect(result.endpoints[0]?.hosts).toEqual(hosts);
  });

  test("in a label gets no second port either", () => {
    expect(translate("3000", { labels: { HAPROXY_0_VHOST: hosts[0] } })).toMatchObject({
      open: [],
      endpoints: [{ isInternal: true }],
    });
  });

  test("gets no other port for one that another project has", () => {
    const apps = [{ id: "/other/web", ports: [8106] }] as unknown as NonNullable<Facts["apps"]>;
    expect(translate("8106:80", { hosts }, { apps }).open).toEqual([]);
  });
});

test.each([
  ["3000", []],
  ["80:80", ["warning: the cluster uses port 80, so another is assigned; to be reached on 80 and 443"]],
])("without host names, %s gets an assigned port", (port, texts) => {
  expect(translate(port)).toMatchObject({
    open: [expect.stringMatching(/^0:/)],
    texts: texts.map((text) => expect.stringContaining(text)),
  });
});

describe("a password or an ACL", () => {
  const auth = "staff:ann:$6$salt$".padEnd(104, "a");
  const acl = (index: number, value = "10.0.0.0/8") => ({
    [`HAPROXY_${index}_BACKEND_NETWORK_ALLOWED_ACL`]: value,
  });
  const errors = (ports: string, labels: object) =>
    translate(ports, { labels }).texts.filter((text) => text.startsWith("error"));

  test.each([
    ["8000:80 8001:80", { HAPROXY_0_AUTH: auth }, "port 80 would bypass"],
    ["8000:80 9000:9000", acl(1), "port 80 would bypass"],
    ["8000:80 7000:7000/udp", acl(0), "UDP port 7000 cannot have"],
    ["7000:7000/udp", acl(0), "UDP port 7000 cannot have"],
    ["2222:22", { HAPROXY_0_AUTH: auth }, "HAPROXY_0_AUTH needs plain HTTP"],
    ["8000:80", { HAPROXY_0_AUTH: auth, HAPROXY_0_MODE: "tcp" }, "HAPROXY_0_AUTH needs plain HTTP"],
  ])("that %s cannot carry is rejected: %j", (ports, labels, text) => {
    expect(errors(ports, labels)).toEqual([expect.stringContaining(text)]);
  });

  test.each([
    ["8000:80", { HAPROXY_0_AUTH: auth }],
    ["8000:80 2222:22", { HAPROXY_0_AUTH: auth, ...acl(1) }],
    ["8000:80 9000:9000", { ...acl(0, "0.0.0.0/0"), ...acl(1) }],
    ["8000:80 7000:7000/udp", { ...acl(0), ...acl(1, "0.0.0.0/0") }],
    ["8000:80 6379:6379", acl(0)],
  ])("is accepted for %s with %j", (ports, labels) => {
    expect(errors(ports, labels)).toEqual([]);
  });
});
