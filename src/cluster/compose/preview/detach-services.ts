/** Removes from a project what would connect its copy to production's hosts, ports and files. Pure. */
import { posix } from "node:path";
import { isSystemPath } from "../../../scheduler/marathon/model/host-paths.ts";
import { isInside, isProjectMount } from "../plan-storage.ts";
import type { Mount, Project, Service } from "../project.ts";
import { parseSettings, type Settings } from "../settings.ts";
import type { Problem } from "../translation.ts";

/** The translation reports invalid settings. */
export const previewSettingsOf = (
  holder: Readonly<Record<string, unknown>>,
  level: "project" | "service",
): NonNullable<Settings["preview"]> =>
  parseSettings(holder["x-provision"], level, () => undefined).preview ?? {};

export const mapServices = (
  project: Project,
  change: (service: Service, name: string) => Service,
): Project => ({
  ...project,
  model: {
    ...project.model,
    services: Object.fromEntries(
      Object.entries(project.model.services).map(([name, service]) => [name, change(service, name)]),
    ),
  },
});

const leaveOut =
  "remove it with an override file, or leave the service out with x-provision: {preview: {skip: true}}";
/** Even a read-only mount of these, or of a directory above them, can reach the agent's other containers. */
const controlPaths = ["/run", "/var/run", "/dev", "/proc", "/sys", "/var/lib/docker"];
const harmlessDevice = /^\/dev\/(?:null|zero|u?random)$/;
const grantsControl = (path: string): boolean =>
  path.endsWith(".sock") ||
  (!harmlessDevice.test(path) && controlPaths.some((one) => isInside(path, one) || isInside(one, path)));

export function detachServices(whole: Project, problems: Problem[]): Project {
  const kept = Object.entries(whole.model.services).filter(
    ([, service]) => !previewSettingsOf(service, "service").skip,
  );
  const volumes = Object.entries(whole.model.volumes ?? {}).map(([key, { driver, driver_opts, ...rest }]) => {
    const text = "a preview gets an empty volume of its own, because this one may hold production's files";
    if ((driver ?? "local") !== "local" || Object.keys(driver_opts ?? {}).length > 0)
      problems.push({ severity: "warning", key: `volumes.${key}`, text });
    return [key, rest] as const;
  });
  const model = { ...whole.model, services: Object.fromEntries(kept), volumes: Object.fromEntries(volumes) };
  const project = { ...whole, model };
  const hostPathOf = (name: string, mount: Mount): string | undefined =>
    mount.type === "bind" && !isProjectMount(project, name, mount)
      ? posix.resolve(mount.source ?? "/")
      : undefined;
  // A service that is left out still writes to its paths in production.
  const written = Object.entries(whole.model.services)
    .flatMap(([name, { volumes = [] }]) =>
      volumes.flatMap((mount) => (mount.read_only ? [] : (hostPathOf(name, mount) ?? []))),
    )
    .filter((path) => !isSystemPath(path) && !grantsControl(path))
    .sort((a, b) => a.length - b.length);
  return mapServices(project, (service, name) => {
    const report = (severity: Problem["severity"], key: string, text: string): void =>
      void problems.push({ severity, service: name, key, text });
    for (const key of keysWithHostAccess(service))
      report(
        "error",
        key,
        `a preview must not have this access to its agent, where production runs; ${leaveOut}`,
      );
    const ownMount = (mount: Mount): Mount => {
      const path = hostPathOf(name, mount);
      if (path === undefined || harmlessDevice.test(path)) return mount;
      if (grantsControl(path))
        report(
          "error",
          "volumes",
          `${path} would give a preview access to production's containers; ${leaveOut}`,
        );
      const root = written.find((one) => isInside(path, one));
      if (root === undefined) return { ...mount, read_only: true };
      report("warning", "volumes", `a preview gets an empty volume in place of ${root} on the agent`);
      const { target, read_only } = mount;
      return {
        type: "volume",
        source: root,
        target,
        read_only,
        volume: { subpath: posix.relative(root, path) || undefined },
      };
    };
    const {
      canary: _canary,
      admit: _admit,
      autoscale: _autoscale,
      ...settings
    } = (service["x-provision"] ?? {}) as Record<string, unknown>;
    return {
      ...service,
      "x-provision": settings,
      // When an agent runs out of memory, the kernel kills previews first.
      oom_score_adj: 1000,
      // A published UDP port is a fixed port of the agent.
      ports: service.ports?.filter(({ protocol }) => protocol !== "udp"),
      volumes: service.volumes?.map(ownMount),
    };
  });
}

const keysWithHostAccess = (service: Service): readonly string[] => [
  ...["network_mode", "pid", "ipc", "cgroup"].filter((key) => service[key] === "host"),
  ...(service.privileged ? ["privileged"] : []),
  ...(service.devices?.length ? ["devices"] : []),
];
