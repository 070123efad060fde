/** virtualization_type, virtualization_role, and the technologies seen. */
import type { JsonObject } from "../../base/json.ts";
import type { RawFacts } from "./facts-output.ts";

interface Guess {
  readonly type: string;
  readonly role: "guest" | "host";
}

export function virtualFacts(raw: RawFacts): JsonObject {
  const guesses = [...containers(raw), ...machines(raw), ...byModules(raw), ...hosts(raw)];
  const first = guesses[0] ?? { type: "NA", role: "NA" };
  const named = (role: string): string[] => [
    ...new Set(guesses.filter((g) => g.role === role).map((g) => g.type)),
  ];
  return {
    virtualization_type: first.type,
    virtualization_role: first.role,
    virtualization_tech_guest: named("guest"),
    virtualization_tech_host: named("host"),
  };
}

function containers({ file, section }: RawFacts): Guess[] {
  const seen = section("container").split("\n");
  const cgroup = file("/proc/1/cgroup");
  const found: string[] = [];
  if (seen.includes("docker") || /\/docker(\/|-[0-9a-f]+\.scope)/m.test(cgroup)) found.push("docker");
  if (seen.includes("podman")) found.push("podman");
  if (/\/lxc\//.test(cgroup)) found.push("lxc");
  if (cgroup.includes("/system.slice/containerd.service")) found.push("containerd");
  const declared = /(?:^|\0)container=([^\0]+)/.exec(file("/proc/1/environ"))?.[1];
  if (declared !== undefined)
    found.push(declared === "lxc" || declared === "podman" || declared === "docker" ? declared : "container");
  if (seen.includes("openvz")) found.push("openvz");
  // Only root may read the environment of the first process.
  const noted = file("/run/systemd/container").trim();
  if (noted !== "") found.push(noted);
  return [...found, ...(found.length > 0 && !found.includes("container") ? ["container"] : [])].map(
    (type) => ({
      type,
      role: "guest" as const,
    }),
  );
}

const products: readonly (readonly [RegExp, string])[] = [
  [/^(KVM|KVM Server|Bochs|AHV|Standard PC)/, "kvm"],
  [/^oVirt/, "oVirt"],
  [/^RHEV/, "RHEV"],
  [/^VMware/, "VMware"],
  [/^VirtualBox/, "virtualbox"],
  [/^OpenStack/, "openstack"],
  [/^HVM domU/, "xen"],
  [/^Parallels/, "parallels"],
];
const vendors: readonly (readonly [RegExp, string])[] = [
  [/^Amazon EC2/, "kvm"],
  [/^QEMU|^Nutanix|^Google|^DigitalOcean|^Hetzner|^Scaleway/, "kvm"],
  [/^KubeVirt/, "KubeVirt"],
  [/^OpenStack Foundation/, "openstack"],
  [/^Xen$/, "xen"],
  [/^Microsoft Corporation/, "VirtualPC"],
  [/^innotek/, "virtualbox"],
  [/^oVirt/, "oVirt"],
  [/^Parallels/, "parallels"],
];
const processors: readonly (readonly [RegExp, string])[] = [
  [/QEMU Virtual CPU|Common KVM processor/, "kvm"],
  [/^(?:vendor_id.*User Mode Linux|model name.*UML)/m, "uml"],
];

const first = (table: readonly (readonly [RegExp, string])[], text: string): string | undefined =>
  table.find(([pattern]) => pattern.test(text))?.[1];

function machines({ file, section }: RawFacts): Guess[] {
  const firmware = (name: string): string => file(`/sys/class/dmi/id/${name}`).trim();
  const isRhv = firmware("sys_vendor") === "Red Hat" && firmware("product_family") === "RHV";
  const type =
    (section("container").split("\n").includes("xen") || file("/sys/hypervisor/type").trim() === "xen"
      ? "xen"
      : undefined) ??
    (isRhv ? "RHV" : undefined) ??
    first(products, firmware("product_name")) ??
    first(vendors, firmware("sys_vendor")) ??
    first(vendors, firmware("bios_vendor")) ??
    first(processors, file("/proc/cpuinfo"));
  const role = file("/proc/xen/capabilities").includes("control_d") ? "host" : "guest";
  return type === undefined ? [] : [{ type, role }];
}

const modules: readonly (readonly [RegExp, Guess])[] = [
  [/^kvm /m, { type: "kvm", role: "host" }],
  [/^vboxdrv /m, { type: "virtualbox", role: "host" }],
  [/^virtio /m, { type: "kvm", role: "guest" }],
];

/** Where the firmware has a name that nobody knows, the kernel's modules still tell. */
const byModules = ({ file }: RawFacts): Guess[] =>
  modules.filter(([pattern]) => pattern.test(file("/proc/modules"))).map(([, guess]) => guess);

/** Where /dev/kvm is, machines could be run: that makes a host of what is no guest. */
function hosts({ section }: RawFacts): Guess[] {
  return section("container").split("\n").includes("kvmhost") ? [{ type: "kvm", role: "host" }] : [];
}
