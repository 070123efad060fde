/** Takes every key of the Compose specification through the real Compose, the translation and Marathon's validator. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { serviceKeys, topLevelKeys } from "../../../src/cluster/compose/keys.ts";
import { readPaths } from "../../../src/cluster/compose/read-paths.ts";
import { readProject } from "../../../src/cluster/compose/read-project.ts";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import type { Translation } from "../../../src/cluster/compose/translation.ts";
import { supportedBuildKeys } from "../../../src/cluster/images/build-spec.ts";
import { parseGroupUpdate } from "../../../src/scheduler/marathon/model/group.ts";
import { composeBin, composeEnv, whyNoCompose, writeProject } from "../../support/compose.ts";
import { because } from "../../support/skip-reasons.ts";

/**
 * A service's keys, and then what must come of them: `warning KEY` and `error KEY` are all of its problems, and any other
 * text must appear in its app or build, as JSON without quotes and with `docker run` options as `--name=value`.
 */
const serviceCases: readonly (readonly [string, ...string[]])[] = [
  ["extends: {service: base}", "FROM_BASE:yes"],
  ["profiles: [chosen]", "image:app:1"],
  ["env_file: app.env", "FROM_FILE:{secret:FROM_FILE}"],
  ["label_file: app.env", "--label=FROM_FILE=1"],
  ["image: other:2, platform: linux/arm64", "image:other:2", "--platform=linux/arm64"],
  ["pull_policy: always", "forcePullImage:true"],
  ["pull_policy: daily", "warning pull_policy"],
  ["pull_refresh_after: 1h", "warning pull_refresh_after"],
  ["image: b1, platform: linux/arm64, build: .", "warning platform"],
  [
    "image: b2, build: {context: conf, dockerfile: Other, args: [A=1], target: last, tags: [t], platforms: [linux/amd64]}",
    "/conf,dockerfile:Other,args:{A:1},target:last,platforms:[linux/amd64],tags:[b2,t]",
  ],
  [
    "image: b3, build: {dockerfile_inline: FROM scratch, additional_contexts: {c: conf}}",
    "dockerfileInline:FROM scratch",
    "contexts:{c:",
  ],
  [
    "image: b4, build: {labels: [a=b], pull: true, no_cache: true, cache_from: [f], cache_to: [t], network: host}",
    "--label=a=b,--cache-from=f,--cache-to=t,--network=host,--no-cache,--pull",
  ],
  [
    "image: b5, build: {extra_hosts: [a=10.0.0.1], shm_size: 1k, ulimits: {nofile: 9}, isolation: default}",
    "--add-host=a:10.0.0.1,--shm-size=1024,--ulimit=nofile=9,--isolation=default",
  ],
  [
    "image: b6, build: {secrets: [key], ssh: [default], entitlements: [network.host], privileged: true}",
    "--secret=id=key,src=",
    "--ssh=default,--allow=network.host,--allow=security.insecure",
  ],
  ["image: b7, build: {no_cache_filter: [last]}", "--no-cache-filter=last"],
  ["image: b8, build: {provenance: true, sbom: true}", "warning build.provenance", "warning build.sbom"],
  ["command: echo 'a b' $$HOME", "args:[echo,a b,$HOME]"],
  ["entrypoint: [sh, -c], command: [date]", "--entrypoint=sh", "args:[-c,date]"],
  ["entrypoint: [], command: [date]", "[--entrypoint=,", "args:[date]"],
  ["environment: {A: 1, EMPTY: '', UNSET: null}", "env:{A:1,EMPTY:}"],
  ["secrets: [key]", "{containerPath:/run/secrets/key,secret:key,fileMode:0444}"],
  [
    "secrets: [{source: key, target: k, uid: '5', gid: '6', mode: '0440'}]",
    "/run/secrets/k,secret:key,fileMode:0440,owner:5:6",
  ],
  ["configs: [inline]", "{containerPath:/inline,secret:inline,"],
  [
    "configs: [{source: inline, target: /etc/c, uid: '5', gid: '6', mode: '0555'}]",
    "/etc/c,secret:inline,fileMode:0555,owner:5:6",
  ],
  ["expose: [5432, 7-8]", "containerPort:7,", "containerPort:8,", ".shop:5432", "internal:true"],
  ["expose: [53/udp]", "portMappings:[]"],
  ["expose: [1-101]", "containerPort:100,"],
  [
    "ports: [{target: 80, published: 3000, mode: ingress, name: web, app_protocol: http}]",
    "containerPort:80,hostPort:0,servicePort:3000",
    "internal:false",
  ],
  ["ports: [{target: 80, published: 8080}]", "warning ports.published", "servicePort:0"],
  ["ports: [{target: 80, published: 3001, host_ip: 127.0.0.1}]", "warning ports.host_ip", "internal:true"],
  [
    "ports: [{target: 53, published: 31053, protocol: udp}]",
    "warning ports.protocol",
    "hostPort:31053",
    "maximumOverCapacity:0",
  ],
  ["ports: [{target: 9, protocol: sctp}]", "error ports.protocol"],
  [
    "expose: [1], container_name: c_1, hostname: h, networks: {default: {aliases: [a.b]}}",
    "VIP_1:/c_1.shop:1,VIP_2:/h.shop:1,VIP_3:/a.b.shop:1",
    "--hostname=h",
  ],
  ["links: ['base:alias']", "dependencies:[/shop/base]"],
  ["network_mode: bridge", "groupNetwork:true"],
  ["network_mode: none", "networks:[{mode:container,name:none}]"],
  ["network_mode: host", "warning network_mode", "networks:[{mode:host}]", "portDefinitions:[]"],
  ["network_mode: 'container:x'", "error network_mode"],
  ["network_mode: other", "error network_mode"],
  ["mac_address: '02:00:00:00:00:01'", "warning mac_address"],
  ...[
    "ipv4_address: 10.0.0.2",
    "ipv6_address: 'fd00::2'",
    "link_local_ips: [169.254.0.2]",
    "mac_address: '02:00:00:00:00:01'",
    "interface_name: eth5",
    "driver_opts: {a: b}",
    "priority: 1",
    "gw_priority: 1",
  ].map(
    (entry) =>
      [`networks: {default: {${entry}}}`, `warning networks.default.${entry.split(":")[0]}`] as const,
  ),
  ["external_links: [db]", "error external_links"],
  ["dns: 10.0.0.1", "warning dns"],
  [
    "dns_opt: [use-vc, 'ndots:2'], dns_search: lan",
    "warning dns_opt",
    "--dns-search=lan,--dns-option=use-vc,--label",
  ],
  [
    "volumes: [{type: volume, source: data, target: /d, read_only: true, consistency: cached, volume: {nocopy: true, subpath: a}}]",
    "{containerPath:/d,mode:RO,groupVolume:{name:data,subPath:a,noCopy:true}}",
  ],
  ["volumes: [{type: tmpfs, target: /t, tmpfs: {size: 1k, mode: 448}}]", "--tmpfs=/t:size=1024,mode=700"],
  ["volumes: ['./conf:/conf:ro']", "{containerPath:/conf,secret:conf,unpack:directory}"],
  ["volumes: ['/srv:/srv']", "warning volumes", "hostPath:/srv"],
  [
    "volumes: [{type: image, source: x, target: /x, image: {subpath: a}}]",
    "error volumes.image",
    "error volumes.type",
  ],
  [
    "volumes: [{type: volume, source: data, target: /d, volume: {labels: [a=b]}}]",
    "warning volumes.volume.labels",
  ],
  ["volumes: [{type: bind, source: ./new, target: /n, bind: {create_host_path: true}}]", "name:dir.new"],
  [
    "volumes: [{type: bind, source: ./new, target: /n, bind: {propagation: rslave, recursive: disabled, selinux: z}}]",
    "warning volumes.bind.propagation",
    "warning volumes.bind.recursive",
    "warning volumes.bind.selinux",
  ],
  ["volumes_from: ['holder:ro']", "{containerPath:/held,mode:RO,groupVolume:{name:anonymous.holder.held}}"],
  ["volumes_from: ['container:x']", "error volumes_from"],
  [
    "depends_on: {base: {condition: service_started, required: true}, disabled: {condition: service_started, required: false}}",
    "dependencies:[/shop/base]",
  ],
  ["depends_on: {base: {condition: service_started, restart: true}}", "warning depends_on.restart"],
  [
    "healthcheck: {test: [CMD, ok], interval: 1m30s, timeout: 500ms, retries: 2, start_period: 1h}",
    "command:{args:[ok]},delaySeconds:0,gracePeriodSeconds:3780,intervalSeconds:90,timeoutSeconds:1,maxConsecutiveFailures:2",
  ],
  [
    "healthcheck: {test: a || b, start_interval: 1s}",
    "warning healthcheck.start_interval",
    "command:{value:a || b}",
  ],
  ["healthcheck: {test: rabbitmq-diagnostics -q ping, interval: 5m}", "delaySeconds:30,"],
  ["healthcheck: {test: [CMD, /opt/rabbitmq/sbin/rabbitmqctl, status], interval: 10s}", "delaySeconds:10,"],
  ["healthcheck: {test: nc -z rabbitmq 5672}", "delaySeconds:0,"],
  ["healthcheck: {test: a, disable: true}", "internal:true,restartPolicy"],
  ["restart: unless-stopped", "restartPolicy:always"],
  ["restart: 'no'", "restartPolicy:never"],
  ["restart: 'on-failure:3'", "warning restart", "restartPolicy:on-failure"],
  ["restart: sometimes", "error restart"],
  [
    "deploy: {restart_policy: {condition: any, delay: 1s, max_attempts: 1, window: 1s}}",
    "restartPolicy:always",
    ...["delay", "max_attempts", "window"].map((key) => `warning deploy.restart_policy.${key}`),
  ],
  ["stop_grace_period: 1m30s, stop_signal: SIGINT", "taskKillGracePeriodSeconds:90", "--stop-signal=SIGINT"],
  ["pre_start: [{command: a}]", "error pre_start"],
  ["post_start: [{command: a}], pre_stop: [{command: a}]", "error post_start", "error pre_stop"],
  ["scale: 2", "instances:2"],
  [
    "deploy: {mode: replicated, replicas: 3, labels: [a=b], placement: {max_replicas_per_node: 2}}",
    "instances:3",
    "labels:{a:b",
    "[hostname,MAX_PER,2]",
  ],
  ["deploy: {mode: replicated-job}", "runToCompletion:true"],
  ["deploy: {mode: global}", "error deploy.mode"],
  [
    "deploy: {endpoint_mode: dnsrr, rollback_config: {order: stop-first}}",
    "PROVISION_ENDPOINT_MODE:dnsrr",
    "warning deploy.rollback_config",
  ],
  [
    "deploy: {placement: {constraints: [node.role==manager], preferences: [{spread: a}]}}",
    "error deploy.placement.constraints",
    "warning deploy.placement.preferences",
  ],
  [
    "deploy: {update_config: {order: stop-first, failure_action: pause}}",
    "minimumHealthCapacity:0",
    "onFailure:hold",
  ],
  [
    "deploy: {replicas: 2, update_config: {failure_action: continue, parallelism: 1, delay: 1s, monitor: 1s, max_failure_ratio: 0.5}}",
    ...["failure_action", "parallelism", "delay", "monitor", "max_failure_ratio"].map(
      (key) => `warning deploy.update_config.${key}`,
    ),
  ],
  [
    "cpus: 0.5, mem_limit: 1g, mem_reservation: 256m, pids_limit: 9",
    "cpus:0.1,mem:256,resourceLimits:{cpus:0.5,mem:1024}",
    "--pids-limit=9",
  ],
  [
    "deploy: {resources: {limits: {cpus: '2', memory: 48m, pids: 9}}}",
    "mem:48,resourceLimits:{cpus:2,mem:48}",
    "--pids-limit=9",
  ],
  [
    "deploy: {resources: {reservations: {cpus: '1', memory: 1g}}}",
    "cpus:1,mem:1024,resourceLimits:{cpus:unlimited,mem:unlimited}",
  ],
  [
    "deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}], generic_resources: [{discrete_resource_spec: {kind: a, value: 1}}]}}}",
    "error deploy.resources.reservations.devices",
    "error deploy.resources.reservations.generic_resources",
  ],
  ["gpus: all, oom_kill_disable: true", "error gpus", "error oom_kill_disable"],
  ["oom_score_adj: 900", "--oom-score-adj=900"],
  ["oom_score_adj: -900", "warning oom_score_adj"],
  [
    "ipc: host, pid: host, uts: host, userns_mode: host, cgroup: host",
    "--ipc=host",
    "--pid=host",
    "--uts=host",
    "--userns=host",
    "--cgroupns=host",
  ],
  ["ipc: 'container:x', pid: 'container:x'", "error ipc", "error pid"],
  [
    "security_opt: [no-new-privileges, seccomp=unconfined]",
    "--security-opt=no-new-privileges,--security-opt=seccomp=unconfined",
  ],
  ["security_opt: [seccomp=profile.json]", "warning security_opt"],
  [
    "annotations: [a=b], labels: [c=d], sysctls: [e=1], storage_opt: {size: 1G}",
    "--annotation=a=b",
    "--label=c=d",
    "--sysctl=e=1",
    "--storage-opt=size=1G",
  ],
  [
    "blkio_config: {weight: 10, weight_device: [{path: /dev/a, weight: 20}], device_read_bps: [{path: /dev/a, rate: 1k}]}",
    "--blkio-weight=10",
    "--blkio-weight-device=/dev/a:20",
    "--device-read-bps=/dev/a:1024",
  ],
  [
    "cap_add: [A], cap_drop: [ALL], privileged: true, read_only: true, init: true, tty: true",
    "--cap-add=A",
    "--cap-drop=ALL",
    "privileged:true",
    "--read-only=true",
    "--init=true",
    "--tty=true",
  ],
  [
    "cgroup_parent: p, cpu_period: 1, cpu_quota: 2, cpu_rt_period: 3, cpu_rt_runtime: 4, cpu_shares: 5, cpuset: '0'",
    "--cgroup-parent=p,--cpu-period=1,--cpu-quota=2,--cpu-rt-period=3,--cpu-rt-runtime=4,--cpu-shares=5",
    "--cpuset-cpus=0",
  ],
  [
    "device_cgroup_rules: ['c 1:3 mr'], devices: ['/dev/a:/dev/b:r'], group_add: [mail], runtime: runc",
    "--device-cgroup-rule=c 1:3 mr",
    "--device=/dev/a:/dev/b:r",
    "--group-add=mail",
    "--runtime=runc",
  ],
  [
    "domainname: lan, extra_hosts: ['a:10.0.0.1'], user: '1:2', working_dir: /w",
    "--domainname=lan",
    "--add-host=a:10.0.0.1",
    "--user=1:2",
    "--workdir=/w",
  ],
  ["logging: {driver: local, options: {max-size: 1m}}", "--log-driver=local,--log-opt=max-size=1m"],
  [
    "mem_swappiness: 5, memswap_limit: -1, shm_size: 1k, tmpfs: /run, ulimits: {nofile: {soft: 1, hard: 2}, nproc: 3}",
    "--memory-swappiness=5",
    "--memory-swap=-1",
    "--shm-size=1024",
    "--tmpfs=/run",
    "--ulimit=nofile=1:2,--ulimit=nproc=3",
  ],
  [
    "stdin_open: true, attach: true, develop: {watch: [{path: ., action: restart}]}",
    "warning stdin_open",
    "warning attach",
    "warning develop",
  ],
  [
    "cpu_count: 1, cpu_percent: 50, isolation: process",
    "warning cpu_count",
    "warning cpu_percent",
    "warning isolation",
  ],
  ["credential_spec: {file: a}, use_api_socket: true", "error credential_spec", "error use_api_socket"],
  ["provider: {type: a}, models: [llm]", "error provider", "error models"],
];

/** The rest of the project. Compose drops the elements that no service uses. */
const topLevel = `
name: shop
version: "3"
include: [included.yml]
models: {llm: {model: a}}
services:
  base: {image: "app:1", environment: {FROM_BASE: "yes"}}
  holder: {image: "app:1", volumes: [/held]}
  disabled: {image: "app:1", profiles: [other]}
  top:
    image: app:1
    volumes: ["named:/named", "old:/old", "nfs:/nfs"]
    secrets: [variable, stored, driven]
    configs: [file, variable, stored]
    networks: [custom, outer]
    x-provision: {admit: []}
volumes:
  data:
  named: {name: own-name, labels: [a=b]}
  old: {external: true}
  nfs: {driver: local, driver_opts: {type: nfs}}
secrets:
  key: {file: app.env}
  variable: {environment: TOKEN, labels: [a=b]}
  stored: {external: true, name: api-key}
  driven: {file: app.env, driver: a, driver_opts: {a: b}, template_driver: a}
configs:
  inline: {content: text}
  file: {file: app.env, labels: [a=b], template_driver: a}
  variable: {environment: TOKEN}
  stored: {external: true, name: site}
networks:
  custom: {name: n, driver: macvlan, internal: true, attachable: true, enable_ipv4: true, enable_ipv6: true, labels: [a=b], driver_opts: {a: b}, ipam: {driver: a}}
  outer: {external: true}
`;
const topLevelProblems = [
  ...[
    "configs.file.template_driver",
    "secrets.driven.driver",
    "secrets.driven.driver_opts",
    "secrets.driven.template_driver",
  ].map((key) => `error ${key}`),
  ...["volumes.named.labels", "volumes.nfs", "secrets.variable.labels", "configs.file.labels"].map(
    (key) => `warning ${key}`,
  ),
  ...["driver", "attachable", "enable_ipv4", "enable_ipv6", "labels", "driver_opts", "ipam"].map(
    (key) => `warning networks.custom.${key}`,
  ),
];

const rows = [
  ...serviceKeys.flatMap(([keys, verdict]) =>
    keys.split(" ").map((key) => ({ path: `services.*.${key}`, verdict })),
  ),
  ...topLevelKeys.flatMap(([keys, verdict]) => keys.split(" ").map((path) => ({ path, verdict }))),
];

function has(value: unknown, [name, ...rest]: readonly string[]): boolean {
  if (name === undefined) return true;
  if (Array.isArray(value)) return value.some((item) => has(item, [name, ...rest]));
  return (
    typeof value === "object" &&
    Object.entries(value ?? {}).some(([key, inner]) => (name === "*" || name === key) && has(inner, rest))
  );
}
const uses = (yaml: string, path: string) => has({ services: { one: parse(`{${yaml}}`) } }, path.split("."));

/** Returns the paths of all keys in the JSON schema that Compose has built in. */
function specifiedKeys(): string[] {
  const program = readFileSync(join(composeBin, "docker-compose"));
  const start = program.lastIndexOf("{", program.indexOf('"title": "Compose Specification"'));
  const schema = JSON.parse(program.toString("utf8", start, program.indexOf("\n}", start) + 2));
  const below = (node, path: string): string[] => {
    const { $ref, properties = {}, patternProperties = {}, items, oneOf = [], anyOf = [] } = node;
    const referenced = $ref
      ?.split("/")
      .slice(1)
      .reduce((at, name) => at[name], schema);
    return [
      ...[referenced, items, ...oneOf, ...anyOf].filter(Boolean).flatMap((one) => below(one, path)),
      ...Object.values(patternProperties).flatMap((one) => below(one, `${path}*.`)),
      ...Object.entries(properties).flatMap(([key, one]) => [path + key, ...below(one, `${path}${key}.`)]),
    ];
  };
  return [...new Set(below(schema, ""))];
}

test("every Compose key in the support tables has a test case", () => {
  const isCovered = (path: string) =>
    serviceCases.some(([yaml]) => uses(yaml, path)) || has(parse(topLevel), path.split("."));
  expect(rows.map(({ path }) => path).filter((path) => !isCovered(path))).toEqual([]);
});

test("the build keys that the support tables mark as working match supportedBuildKeys", () => {
  const working = rows.filter(
    ({ path, verdict }) => path.startsWith("services.*.build.") && verdict === "works",
  );
  expect(working.map(({ path }) => path.split(".").at(-1)).toSorted()).toEqual(supportedBuildKeys.toSorted());
});

describe.skipIf(because(whyNoCompose))("the keys of the Compose specification", () => {
  const specified = whyNoCompose ? [] : specifiedKeys();
  const tooNew = rows.filter(({ path }) => !specified.includes(path));
  const cases = serviceCases
    .map(([yaml, ...expected], index) => ({ yaml, expected, name: `s${index}` }))
    .filter(({ yaml }) => !tooNew.some(({ path }) => uses(yaml, path)))
    // This value was added together with that key.
    .filter(
      ({ yaml }) => yaml !== "pull_policy: daily" || specified.includes("services.*.pull_refresh_after"),
    );
  const hasIpv4Switch = specified.includes("networks.*.enable_ipv4");
  let translation: Translation;
  let remove = () => undefined as unknown;

  beforeAll(async () => {
    const file = parse(topLevel);
    if (!specified.includes("models")) file.models = undefined;
    if (!hasIpv4Switch) file.networks.custom.enable_ipv4 = undefined;
    for (const { name, yaml } of cases) file.services[name] = { image: "app:1", ...parse(`{${yaml}}`) };
    const written = writeProject({
      "compose.yml": JSON.stringify(file),
      "included.yml": "services: {included: {image: 'app:1'}}",
      "app.env": "FROM_FILE=1\n",
      ".env": "TOKEN=t0ken\n",
      "conf/a": "a",
    });
    remove = written.remove;
    const project = await readProject({
      files: ["compose.yml"],
      profiles: ["chosen"],
      cwd: written.directory,
      env: composeEnv,
    });
    translation = translateProject(project, { paths: await readPaths(project) });
  });
  afterAll(() => remove());

  const problemsOf = (name: string | undefined) =>
    translation.problems
      .filter(({ service, key }) => service === name && key !== "")
      .map(({ severity, key }) => `${severity} ${key}`)
      .toSorted();
  const resultOf = (name: string) =>
    JSON.stringify([
      translation.group.apps.find(({ id }) => id === `/shop/${name}`),
      translation.builds.find(({ appId }) => appId === `/shop/${name}`),
    ])
      .replaceAll(/\{"key":"(.*?)","value":"(.*?)"\}/g, "--$1=$2")
      .replaceAll('"', "");

  test("are all covered by the support tables", () => {
    const isJudged = (key: string) =>
      rows.some(
        ({ path }) => path !== "services" && (`${key}.`.startsWith(`${path}.`) || path.startsWith(`${key}.`)),
      );
    expect(specified.length).toBeGreaterThan(250);
    expect(specified.filter((key) => !isJudged(key))).toEqual([]);
  });

  test("include nearly all keys of the support tables, so that few cases are left out", () => {
    expect(tooNew.length).toBeLessThan(4);
  });

  test.each(cases)("$yaml", ({ name, expected }) => {
    const isProblem = (text: string) => /^(?:warning|error) /.test(text);
    expect(problemsOf(name)).toEqual(expected.filter(isProblem).toSorted());
    for (const text of expected.filter((one) => !isProblem(one))) expect(resultOf(name)).toContain(text);
  });

  test("each top-level Compose element is either translated or reported as a problem", () => {
    const expected = topLevelProblems.filter((problem) => hasIpv4Switch || !problem.endsWith("enable_ipv4"));
    expect(problemsOf(undefined)).toEqual(expected.toSorted());
    expect(problemsOf("top")).toEqual([]);
    for (const text of [
      "groupVolume:{name:own-name}",
      "groupVolume:{name:old}",
      "options:{dvdi/type:nfs,dvdi/driver:local}",
      "source:shop/api-key",
      "source:shop/site",
    ])
      expect(resultOf("top")).toContain(text);
    expect(
      translation.values.filter(({ label }) => label === "variable").map(({ value }) => `${value}`),
    ).toEqual(["t0ken"]);
    expect(resultOf("included")).toContain("image:app:1");
  });

  test("Marathon parses the translated app group without a warning about unknown fields", () => {
    const warnings: string[] = [];
    parseGroupUpdate(translation.group, warnings);
    expect(warnings).toEqual([]);
  });
});
