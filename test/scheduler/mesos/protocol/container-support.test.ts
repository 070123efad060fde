import { expect, test } from "vitest";
import {
  problemOfContainer,
  toDockerContainer,
} from "../../../../src/scheduler/mesos/protocol/container-support.ts";
import type { ContainerInfo } from "../../../../src/scheduler/mesos/protocol/task.ts";

const mesos = (more: Partial<ContainerInfo>): ContainerInfo => ({ type: "MESOS", ...more });
const image = { docker: { name: "nginx" } };

test("a MESOS container with a Docker image becomes a DOCKER container, with its network and ports", () => {
  expect(toDockerContainer(mesos({ mesos: { image } })).docker).toMatchObject({
    image: "nginx",
    network: "HOST",
  });
  const port_mappings = [{ host_port: 31000, container_port: 80 }];
  const networked = mesos({ mesos: { image }, network_infos: [{ name: "net", port_mappings }] });
  expect(toDockerContainer(networked)).toMatchObject({
    type: "DOCKER",
    docker: { network: "USER", port_mappings },
  });
  expect(toDockerContainer(mesos({ volumes: [] })).type).toBe("MESOS");
});

test.each<[string, ContainerInfo, RegExp | undefined]>([
  ["an image", mesos({ mesos: { image } }), undefined],
  ["no image, volumes or named networks", mesos({ volumes: [], network_infos: [{}] }), undefined],
  ["a volume without an image", mesos({ volumes: [{ container_path: "/d" }] }), /no image/],
  ["a network without an image", mesos({ network_infos: [{ name: "net" }] }), /no image/],
  ["an image and a volume", mesos({ mesos: { image }, volumes: [{ container_path: "/d" }] }), undefined],
  ["an unsupported image type", mesos({ mesos: { image: {} } }), /image type/],
  [
    "a terminal without an image",
    mesos({ tty_info: { window_size: { rows: 1, columns: 1 } } }),
    /needs a Docker image/,
  ],
  [
    "capabilities under type MESOS",
    mesos({ mesos: { image }, linux_info: { effective_capabilities: {} } }),
    /linux_info/,
  ],
  [
    "an empty window size",
    { type: "DOCKER", docker: { image: "x" }, tty_info: { window_size: {} } },
    /tty_info/,
  ],
  ["DOCKER without DockerInfo", { type: "DOCKER" }, /no DockerInfo/],
])(
  "a supported container passes validation, and an unsupported or incomplete one is rejected with the reason (case: %s)",
  (_what, container, problem) => {
    if (problem === undefined) expect(problemOfContainer(container)).toBeUndefined();
    else expect(problemOfContainer(container)).toMatch(problem);
  },
);

test.each([
  [undefined, false],
  [true, false],
  [false, true],
])("an image with cached set to %s is force-pulled: %s", (cached, isPulled) => {
  expect(toDockerContainer(mesos({ mesos: { image: { ...image, cached } } })).docker?.force_pull_image).toBe(
    isPulled,
  );
});

test("a container uses the first named network, or the host's network if none has a name", () => {
  const networks = [undefined, "a", "b"].map((name, at) => ({
    name,
    port_mappings: [{ host_port: at, container_port: 80 }],
  }));
  const dockerOf = (count: number) =>
    toDockerContainer(mesos({ mesos: { image }, network_infos: networks.slice(0, count) })).docker;
  expect([dockerOf(1), dockerOf(3)]).toEqual([
    { image: "nginx", network: "HOST", force_pull_image: false },
    {
      image: "nginx",
      network: "USER",
      force_pull_image: false,
      port_mappings: [{ host_port: 1, container_port: 80 }],
    },
  ]);
});

test.each(["linux_info", "rlimit_info", "tty_info"])("%s is rejected unless it is empty", (field) => {
  expect([{ a: 1 }, {}].map((value) => problemOfContainer(mesos({ [field]: value })))).toEqual([
    expect.stringContaining(`has ${field},`),
    undefined,
  ]);
});

test("conversion for Docker keeps a MESOS container's volumes, and leaves a DOCKER container unchanged", () => {
  const volumes = [{ container_path: "/d" }];
  expect(toDockerContainer(mesos({ mesos: { image }, volumes })).volumes).toEqual(volumes);
  const docker: ContainerInfo = { type: "DOCKER", docker: { image: "own" }, mesos: { image } };
  expect(toDockerContainer(docker)).toBe(docker);
});
