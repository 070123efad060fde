import { describe, expect, test } from "vitest";
import { mayAffectDockerClient } from "../../../../../src/base/process/docker-client-env.ts";
import {
  type DockerRun,
  dockerExecArgs,
  dockerRunArgv,
  envFileContent,
  mapExposedPorts,
  variablesFromParameters,
} from "../../../../../src/scheduler/mesos/agent/docker/docker-command.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";

const run = (more: Partial<DockerRun>): string =>
  dockerRunArgv(
    {
      docker: "docker",
      containerId: "c1",
      container: { type: "DOCKER", docker: { image: "img" } },
      command: undefined,
      resources: parseResources("cpus:0.5;mem:64"),
      env: { A: "secret" },
      variablesPath: "/r/variables",
      directory: "/s",
      cfsQuota: false,
      maxProcesses: 99,
      extraPorts: [],
      ...more,
    },
    "/w",
  ).join(" ");

const head = "docker run --cpu-shares 512 --memory 67108864 --pids-limit 99 -e A";
const tail =
  "--name mesos-c1 --label provision.agent=/w --label=provision.kept-files= --sig-proxy=false --detach=false --restart=no";

describe("docker run", () => {
  test("joins a group network without the host's resolver options, and binds only internal ports to the given address", () => {
    const port_mappings = [1, 2].map((port) => ({ host_port: port, container_port: port }));
    const argv = run({
      container: { type: "DOCKER", docker: { image: "img", network: "BRIDGE", port_mappings } },
      groupNetwork: { name: "group", ownNames: ["db"] },
      publishAddress: "127.0.0.1",
      internalPorts: [2],
    });
    expect(argv).toContain("--net group --network-alias=db --dns-option attempts:2 -p 1:1 -p 127.0.0.1:2:2");
  });

  test.each(["/init", "/lib/systemd/systemd", "tini -- serve"])("runs %s as PID 1", (value) => {
    expect(run({ command: { value } })).toContain(`img -c exec ${value}`);
  });

  test.each([
    ["serve", true],
    ["bundle exec puma", true],
    ["exec 2>&1; serve", true],
    ["exec serve | tee log", true],
    ["sh -c 'migrate; exec serve'", true],
    ["./init-db", true],
    ["./init && serve", true],
    ["exec /init", false],
    ["setup && A=b /sbin/tini -- serve", false],
    ["migrate && A=b exec nginx -g 'daemon off;' 2>&1", false],
    ["migrate\nexec serve \\\n --host $(hostname)\n", false],
  ])(
    "a shell command runs under the init script unless it ends in an exec or an init program (command: %j, init script: %s)",
    (value, hasInit) => {
      expect(run({ command: { value } })).toContain(`${hasInit ? "provision-init" : "img -c"} ${value}`);
    },
  );

  test("uses the host network by default, and takes variable values from the environment", () => {
    expect(run({})).toBe(`${head} -v /s:/mnt/mesos/sandbox --net host ${tail} img`);
  });

  test.each([
    ["BRIDGE", "agent1", "10.0.0.5", "agent1:10.0.0.5"],
    ["HOST", "agent1", "10.0.0.5", undefined],
    ["BRIDGE", "10.0.0.5", "10.0.0.5", undefined],
    ["BRIDGE", "agent1", "127.0.0.1", undefined],
    ["BRIDGE", "agent1", "0.0.0.0", undefined],
  ] as const)(
    "on the %s network, gives an agent named %s at %s the /etc/hosts entry %s",
    (network, hostname, ip, entry) => {
      const line = run({
        container: { type: "DOCKER", docker: { image: "img", network } },
        agent: { hostname, ip },
      });
      expect(/--add-host (\S+)/.exec(line)?.[1]).toBe(entry);
    },
  );

  test.each(["net", "network"])("joins only the network named by the Docker parameter %s", (key) => {
    const docker = { image: "img", parameters: [{ key, value: "weave" }] };
    expect(run({ container: { type: "DOCKER", docker } })).toBe(
      `${head} -v /s:/mnt/mesos/sandbox --${key}=weave ${tail} img`,
    );
  });

  test("rejects a sandbox path that contains a colon", () => {
    expect(() => run({ directory: "/a:b/s" })).toThrow("must not contain a colon");
  });

  test("an empty entrypoint parameter does not replace the shell of a command", () => {
    const parameters = [{ key: "entrypoint", value: "" }];
    const container = { type: "DOCKER", docker: { image: "img", parameters } } as const;
    expect(run({ container, command: { value: "exec a" } })).toBe(run({ command: { value: "exec a" } }));
    expect(run({ container, command: { shell: false, arguments: ["a"] } })).toContain("--entrypoint= ");
  });

  test("overrides the entrypoint for a shell command", () => {
    expect(run({ command: { value: "exec $A" } })).toContain(`--entrypoint /bin/sh ${tail} img -c exec $A`);
    expect(run({ command: { shell: false, value: "prog", arguments: ["x"] } })).toContain("img prog x");
    expect(run({ command: { shell: false } })).toMatch(/img$/);
  });

  test("publishes ports on a bridge network, and passes volumes and parameters", () => {
    const line = run({
      container: {
        type: "DOCKER",
        hostname: "h",
        volumes: [
          { container_path: "/d", host_path: "/h", mode: "RO" },
          { container_path: "/e", host_path: "rel" },
          { container_path: "f", host_path: "/f" },
        ],
        docker: {
          image: "img",
          network: "BRIDGE",
          privileged: true,
          port_mappings: [{ host_port: 31000, container_port: 80, protocol: "tcp" }],
          parameters: [{ key: "dns", value: "1.1.1.1" }],
        },
      },
    });
    expect(line).toBe(
      "docker run --privileged --cpu-shares 512 --memory 67108864 --pids-limit 99 -e A -v /h:/d:ro -v /s/rel:/e -v /f:/mnt/mesos/sandbox/f -v /s:/mnt/mesos/sandbox " +
        `--net bridge --hostname h -p 31000:80/tcp --dns=1.1.1.1 ${tail} img`,
    );
  });

  test("raises limits to Docker's minimums, and sets a CPU quota on request", () => {
    const line = run({ resources: parseResources("cpus:0.001;mem:1"), cfsQuota: true });
    expect(line).toContain("--cpu-shares 2 --cpu-period 100000 --cpu-quota 1000 --memory 33554432");
  });

  test("passes variables that would affect the Docker client in a file, if they fit on one line", () => {
    const env = { PATH: "/x", DOCKER_HOST: "y", "BASH_FUNC_read%%": "() { id; }", GODEBUG: "a\nb", B: "z" };
    expect(run({ env })).toContain(
      "--env-file /r/variables -e BASH_FUNC_read%%=() { id; } -e GODEBUG=a\nb -e B ",
    );
    expect(envFileContent(env)).toBe("PATH=/x\nDOCKER_HOST=y\n");
  });

  test("has no secret in its arguments, whatever the variable's name, even from an env parameter", () => {
    const parameters = [
      { key: "env", value: "TOKEN=secret=1" },
      { key: "label", value: "a=b" },
    ];
    const container = { type: "DOCKER" as const, docker: { image: "img", parameters } };
    const env = {
      GOOGLE_CREDENTIALS: "{\nsecret}",
      SSL_KEY: "secret\nsecret",
      DOCKER_PASSWORD: "secret",
      https_proxy: "http://ann:secret@proxy",
      ...variablesFromParameters(container),
    };
    expect(env).toMatchObject({ TOKEN: "secret=1" });
    expect(run({ env, container })).not.toContain("secret");
    expect(run({ env, container })).toMatch(/ -e TOKEN .* --label=a=b /);
  });
});

test.each([
  [
    [31001, 31002],
    ["8080/tcp", "53/udp"],
    ["31001:53/udp", "31002:8080/tcp"],
  ],
  [[31001], ["80/tcp", "443/tcp"], ["31001:80/tcp"]],
  [[31001, 31002], ["80/tcp"], ["31001:80/tcp"]],
  [[31001], [], ["31001:31001/tcp"]],
  [[], [], []],
])("host ports %j and EXPOSEd ports %j give the mappings %j", (hostPorts, exposed, expected) => {
  const made = mapExposedPorts(hostPorts, exposed);
  expect(
    made.map(({ host_port, container_port, protocol }) => `${host_port}:${container_port}/${protocol}`),
  ).toEqual(expected);
});

test("user and working directory become docker options, and logs are limited unless a parameter configures them", () => {
  expect(run({ user: "www", workingDirectory: "/srv", logBytes: 9 })).toContain(
    "--user www --workdir /srv --log-opt max-size=9 --log-opt max-file=2 --name",
  );
  const withParameter = (key: string) =>
    run({
      logBytes: 9,
      container: { type: "DOCKER", docker: { image: "img", parameters: [{ key, value: "x" }] } },
    });
  expect(
    [withParameter("log-driver"), withParameter("dns")].map((line) => line.includes("max-size")),
  ).toEqual([false, true]);
});

test("a user network is joined by name and publishes ports; a volume without a host path is anonymous", () => {
  const line = run({
    container: {
      type: "DOCKER",
      network_infos: [{ name: "shop" }],
      volumes: [{ container_path: "/data" }],
      docker: { image: "img", network: "USER", port_mappings: [{ host_port: 31_000, container_port: 80 }] },
    },
  });
  expect(line).toContain("-v /data -v /s:/mnt/mesos/sandbox --net shop -p 31000:80 --name");
});

test("Docker does not create a host path that the container requires", () => {
  const line = run({
    container: {
      type: "DOCKER",
      volumes: [
        { container_path: "/data", host_path: "/mnt/disk,1", mode: "RO" },
        { container_path: "/cache", host_path: "/srv/cache" },
      ],
      docker: { image: "img", parameters: [{ key: "label", value: "provision.required-path=/data" }] },
    },
  });
  expect(line).toContain('--mount type=bind,"source=/mnt/disk,1",target=/data,readonly -v /srv/cache:/cache');
});

test("if a port is exposed for both protocols, TCP is mapped first", () => {
  expect(mapExposedPorts([1, 2], ["53/udp", "53"]).map(({ protocol }) => protocol)).toEqual(["tcp", "udp"]);
});

test("the CPU quota is the task's share of each period", () => {
  expect(run({ cfsQuota: true })).toContain("--cpu-period 100000 --cpu-quota 50000");
});

test("a program without a shell keeps the image's entrypoint, and is executed unchanged", () => {
  const command = { shell: false, value: "prog", arguments: ["x"] };
  expect(run({ command })).not.toContain("--entrypoint");
  expect(run({ command: { ...command, shell: true } })).toContain("--entrypoint /bin/sh");
  expect([dockerExecArgs(command), dockerExecArgs({ value: "prog" })]).toEqual([
    ["prog", "x"],
    ["/bin/sh", "-c", "prog"],
  ]);
});

test.each([
  ["HOST", false],
  ["NONE", false],
  ["BRIDGE", true],
  ["USER", true],
] as const)(
  "ports are published only on BRIDGE and USER networks (network: %s, published: %s)",
  (network, are) => {
    const container = { type: "DOCKER", docker: { image: "img", network } } as const;
    expect(run({ container, extraPorts: [{ host_port: 1, container_port: 2 }] }).includes("-p 1:2")).toBe(
      are,
    );
  },
);

test("a net parameter sets the network even among other parameters", () => {
  const parameters = [
    { key: "dns", value: "x" },
    { key: "net", value: "weave" },
  ];
  expect(run({ container: { type: "DOCKER", docker: { image: "img", parameters } } })).not.toContain(
    "--net host",
  );
});

test("an env parameter without a variable name is ignored, and an overlong variable is left out of the env file", () => {
  const parameters = [{ key: "env", value: "=x" }];
  expect(variablesFromParameters({ type: "DOCKER", docker: { image: "img", parameters } })).toEqual({});
  expect([59_995, 59_996].map((length) => envFileContent({ PATH: "x".repeat(length) }) !== "")).toEqual([
    true,
    false,
  ]);
});

test("variables such as PATH, LD_* and GODEBUG count as affecting the Docker client, but similar names such as MY_PATH do not", () => {
  const names =
    "PATH HOME IFS ENV PS4 SHELLOPTS BASH BASH_ENV XDG_A SSL_CERT_FILE SSL_CERT_DIR SSLKEYLOGFILE DOCKER_A LD_A no_proxy HTTP_PROXY GODEBUG GOLANG_A".split(
      " ",
    );
  expect(
    [...names, "MY_PATH", "PATHS", "GO_A", "OLD_A", "A_PROXY_PORT"].filter(mayAffectDockerClient),
  ).toEqual(names);
});

test("nested relative volume paths and uppercase protocols work, and the host network gets no hostname", () => {
  const docker = {
    image: "img",
    port_mappings: [{ host_port: 1, container_port: 2, protocol: "UDP" }],
    parameters: [{ key: "a-log-b", value: "x" }],
  };
  const container = {
    type: "DOCKER" as const,
    hostname: "h",
    volumes: [{ host_path: "a/b", container_path: "c/d" }],
    docker,
  };
  expect(run({ container, logBytes: 9 })).toContain(
    "-v /s/a/b:/mnt/mesos/sandbox/c/d -v /s:/mnt/mesos/sandbox --net host --log-opt",
  );
  expect(run({ container: { type: "DOCKER", docker: { ...docker, network: "USER" } } })).toContain(
    "--net bridge -p 1:2/udp ",
  );
  expect(run({ resources: parseResources("cpus:0.29;mem:64"), cfsQuota: true })).toContain(
    "--cpu-quota 29000 ",
  );
});
