/** Turns the raw data of several kinds of hosts into facts. golden/facts.json holds the complete results. */
import { expect, test } from "vitest";
import { hardwareFacts } from "../../../../src/provisioning/host-scripts/facts/hardware-facts.ts";
import { networkFacts } from "../../../../src/provisioning/host-scripts/facts/network-facts.ts";
import {
  hostNameFacts,
  pythonDistroPath,
  systemFacts,
} from "../../../../src/provisioning/host-scripts/facts/system-facts.ts";
import { virtualizationFacts } from "../../../../src/provisioning/host-scripts/facts/virtualization-facts.ts";
import {
  alpine,
  container,
  date,
  filesUnder,
  guest,
  rawFactsOf,
  type SampleHost,
  server,
  unknown,
} from "./sample-hosts.ts";

test("the facts of the sample hosts match the golden file", async () => {
  const facts = Object.entries({ server, container, guest, alpine, unknown }).map(([name, read]) => {
    const raw = rawFactsOf(read);
    return [
      name,
      { ...systemFacts(raw), ...hardwareFacts(raw), ...virtualizationFacts(raw), ...networkFacts(raw) },
    ];
  });
  await expect(`${JSON.stringify(Object.fromEntries(facts), undefined, 1)}\n`).toMatchFileSnapshot(
    "../../../golden/facts.json",
  );
});

test("a dotted host name that shares localhost's address gets the same fqdn as in Python", () => {
  const hosts = "127.0.0.1 localhost\n127.0.0.1 web1.example.com web1\n";
  expect(hostNameFacts("web1.example.com", { hosts }).fqdn).toBe("localhost");
  expect(hostNameFacts("web2.example.com", { hosts }).fqdn).toBe("web2.example.com");
});

test.each<[SampleHost["files"], string, string[]]>([
  [{}, "docker\n", ["docker", "container"]],
  [{ "/proc/1/cgroup": "0::/system.slice/docker-0a1b.scope\n" }, "", ["docker", "container"]],
  [{ "/proc/1/cgroup": "0::/machine.slice/machine-lxc1\n" }, "", ["lxc", "container"]],
  [{ "/proc/1/cgroup": "1:cpu:/lxc/web\n" }, "", ["lxc", "container"]],
  [{ "/proc/1/environ": "container=podman\0" }, "", ["podman", "container"]],
  [{ "/proc/1/environ": "container=docker\0" }, "docker\n", ["container", "docker"]],
  [{ "/proc/1/environ": "container=systemd-nspawn\0" }, "", ["container"]],
  [{}, "openvz\n", ["openvz", "container"]],
  [{ "/sys/class/dmi/id/bios_vendor": "Xen\n" }, "xen\n", ["xen"]],
])(
  "a machine with the files %j and the container marker %j is a virtualization guest of %j",
  (files, container, guests) => {
    expect(virtualizationFacts(rawFactsOf({ files, said: { container } }))).toEqual({
      virtualization_type: guests[0],
      virtualization_role: "guest",
      virtualization_tech_guest: guests,
      virtualization_tech_host: [],
    });
  },
);

test.each<[SampleHost["files"], object]>([
  [
    {
      "/etc/os-release": "ID=centos\nVERSION_ID=7\n",
      "/etc/redhat-release": "CentOS Linux release 7.9.2009 (Core)\n",
    },
    { distribution_version: "7.9" },
  ],
  [
    { "/etc/os-release": "ID=ubuntu\nVERSION_ID=24.04\n", "/etc/debian_version": "12.5\n" },
    { distribution_version: "24.04" },
  ],
  [
    { "/proc/1/environ": "A=init\0", "/proc/77/environ": "A=own\0" },
    { env: { A: "own", LC_CTYPE: "C.UTF-8" } },
  ],
  [{ "/proc/77/environ": "LANG=de_DE\0" }, { env: { LANG: "de_DE" } }],
])("the system files %j yield the facts %j", (files, facts) =>
  expect(systemFacts(rawFactsOf({ files, said: { date } }))).toMatchObject(facts),
);

test("a user missing from passwd gets the name that id reports", () => {
  expect(
    systemFacts(rawFactsOf({ files: {}, said: { date, id: "uid=7000(eve) gid=100(users)\n" } })),
  ).toMatchObject({
    user_id: "eve",
    user_uid: 7000,
    user_gid: 100,
  });
});

test.each<[SampleHost["files"], object]>([
  [
    { "/proc/cpuinfo": "processor: 0\nphysical id: 0\nsiblings: 2\ncpu cores: 2\n" },
    { processor_threads_per_core: 1 },
  ],
  [
    { "/proc/cpuinfo": "processor: 0\nphysical id: 0\nsiblings: 20\ncpu cores: 12\n" },
    { processor_threads_per_core: 1 },
  ],
  [{ "/proc/meminfo": "MemTotal: 2047 kB\n" }, { memtotal_mb: 1 }],
])("CPU and memory facts are whole numbers: the files %j yield %j", (files, facts) =>
  expect(hardwareFacts(rawFactsOf({ files }))).toMatchObject(facts),
);

test("a mount with incomplete stat output has no sizes", () => {
  const read = {
    files: { "/proc/mounts": "/dev/sda1 / ext4 rw 0 0\n" },
    said: { mounts: "size=4096\tpath=/\n" },
  };
  expect(hardwareFacts(rawFactsOf(read))["mounts"]).toEqual([
    { mount: "/", device: "/dev/sda1", fstype: "ext4", options: "rw", uuid: "N/A", dump: 0, passno: 0 },
  ]);
});

const system = (files: SampleHost["files"], said: SampleHost["said"] = {}) =>
  systemFacts(rawFactsOf({ files, said: { date, ...said } }));

test.each([
  ["linuxmint\nID_LIKE=ubuntu", "Linux Mint", "Debian"],
  ["raspbian\nID_LIKE=debian", "Debian", "Debian"],
  ["kali\nID_LIKE=debian", "Kali", "Debian"],
  ["ubuntu", "Ubuntu", "Debian"],
  ["fedora", "Fedora", "RedHat"],
  ["rhel", "RedHat", "RedHat"],
  ["centos", "CentOS", "RedHat"],
  ["rocky", "Rocky", "RedHat"],
  ["almalinux", "AlmaLinux", "RedHat"],
  ["ol", "OracleLinux", "RedHat"],
  ["amzn", "Amazon", "RedHat"],
  ["arch", "Archlinux", "Archlinux"],
  ["sles", "SLES", "Suse"],
  ["opensuse", "openSUSE", "Suse"],
  ["opensuse-leap", "openSUSE Leap", "Suse"],
  ["opensuse-tumbleweed", "openSUSE Tumbleweed", "Suse"],
  ["sled\nID_LIKE=suse", "Linux", "Suse"],
  ['x\nID_LIKE="old tool archer monarch alpines xalpine debians xubuntu misuse"', "Linux", "Linux"],
])("ID=%j in os-release means the distribution %s in the family %s", (id, distribution, os_family) => {
  expect(system({ "/etc/os-release": `ID=${id}\n` })).toMatchObject({ distribution, os_family });
});

test.each<[string, SampleHost["files"], string]>([
  ["rhel", { "redhat-release": "Red Hat release 10.12 (x)" }, "10.12"],
  ["almalinux", { "redhat-release": "AlmaLinux release 8.10" }, "8.10"],
  ["centos", { "redhat-release": "CentOS Stream release 9" }, "9"],
  ["rocky", {}, "1"],
  ["fedora", { "redhat-release": "Fedora release 40" }, "1"],
  ["alpine", {}, "1"],
])("the distribution %s with VERSION_ID=1 and the files %j reports the version %s", (id, files, version) => {
  const versionOf = (more: string, others: SampleHost["files"]) =>
    system(filesUnder("/etc", { "os-release": `ID=${id}\n${more}`, ...others }))["distribution_version"];
  expect([versionOf("VERSION_ID=1", files), versionOf("", {})]).toEqual([version, "NA"]);
});

test.each([
  ["12", "12.11", "", undefined, "12"],
  ["12", "12.11", "main()", undefined, "12.11"],
  ["12", "12.11", "", "2.20", "12.11"],
  ["13", "13.1", "", undefined, "13.1"],
  ["13", "sid-2.0", "", undefined, "13"],
])(
  "Debian's version includes the point release only where Ansible's would (VERSION_ID %s, point release %s, python3-distro file %j, Ansible %s: version %s)",
  (major, point, library, release, version) => {
    const etc = filesUnder("/etc", { "os-release": `ID=debian\nVERSION_ID=${major}`, debian_version: point });
    const raw = rawFactsOf({ ...container, files: { ...etc, [pythonDistroPath]: library } });
    expect(systemFacts(raw, release)["distribution_version"]).toBe(version);
  },
);

test.each([
  ["VERSION_CODENAME=a\nUBUNTU_CODENAME=b", "DISTRIB_CODENAME=c", "a"],
  ["UBUNTU_CODENAME=b", "DISTRIB_CODENAME=c", "b"],
  ['VERSION="1 (d)"', "DISTRIB_CODENAME=c", "c"],
  ['VERSION="1 (d)"', "", "d"],
  ['  VERSION_CODENAME="a \\$\\`\\\\" \r\n#VERSION_CODENAME=b', "", "a $`\\"],
  ['VERSION_CODENAME=""\nUBUNTU_CODENAME=b', "", ""],
  ["VERSION_CODENAME=\nUBUNTU_CODENAME=b", "", ""],
])("os-release %j and lsb-release %j give the release name %j", (os, lsb, release) => {
  expect(system(filesUnder("/etc", { "os-release": os, "lsb-release": lsb }))["distribution_release"]).toBe(
    release,
  );
});

test.each([
  ['ID=neon\nNAME="KDE neon"', "", "KDE neon"],
  ['ID=cumulus-linux\nNAME="Cumulus Linux"', "", "Cumulus Linux"],
  ['ID=own\nNAME=Own\nPRETTY_NAME="Own, on Debian 12"', "DISTRIB_ID=Ubuntu", "Debian"],
  ["ID=own\nNAME=Own", "DISTRIB_ID=Ubuntu", "Ubuntu"],
])("a derivative with os-release %j and lsb-release %j is named %s", (os, lsb, name) => {
  expect(system(filesUnder("/etc", { "os-release": os, "lsb-release": lsb }))["distribution"]).toBe(name);
});

test("Ubuntu has no minor version, and Debian without lsb_release has empty lsb facts", () => {
  const of = (id: string) =>
    system(filesUnder("/etc", { "os-release": `ID=${id}\nVERSION_ID=24.04`, debian_version: "12.5" }));
  expect(of("ubuntu")).not.toHaveProperty("distribution_minor_version");
  expect(of("debian")["lsb"]).toEqual({});
});

test("the lsb facts come from lsb-release, with os-release as the fallback", () => {
  const os = "ID=kali\nVERSION_ID=1.2\nVERSION_CODENAME=a\nPRETTY_NAME=A";
  const lsb = "DISTRIB_ID=Other\nDISTRIB_RELEASE=3.4\nDISTRIB_CODENAME=b\nDISTRIB_DESCRIPTION=B";
  expect(
    [lsb, ""].map(
      (text) =>
        system(filesUnder("/etc", { "os-release": os, "lsb-release": text }), { lsb: "/bin/lsb_release" })[
          "lsb"
        ],
    ),
  ).toEqual([
    { id: "Other", release: "3.4", major_release: "3", codename: "b", description: "B" },
    { id: "Kali", release: "1.2", major_release: "1", codename: "a", description: "A" },
  ]);
});

test.each<[SampleHost["files"], SampleHost["said"], object]>([
  [{ "/proc/sys/kernel/hostname": "a.b.c\n" }, {}, { hostname: "a", nodename: "a.b.c", domain: "b.c" }],
  [{}, { uname: "i486\n" }, { architecture: "i386", userspace_architecture: "i386" }],
  [{}, { uname: "s390x\n" }, { userspace_bits: "64" }],
  [{}, { uname: "ppc64le\n" }, { userspace_bits: "64" }],
  [{}, { uname: "alpha\n" }, { userspace_bits: "64" }],
  [{}, { uname: "i386\n" }, { userspace_bits: "32", architecture: "i386" }],
  [{}, { uname: "i586\n" }, { machine: "i586", architecture: "i386", userspace_architecture: "i386" }],
  [{}, { id: "uid=12 gid=34\n" }, { user_id: "", user_uid: 12, user_gid: 34 }],
  [{}, { caps: "Current: = a, b \n" }, { system_capabilities: ["a", "b"] }],
  [{ "/proc/sys/kernel/ostype": "GNU\n" }, {}, { system: "GNU" }],
  [{ "/sys/fs/selinux/enforce": "2\n" }, {}, { selinux: { status: "enabled", mode: "unknown" } }],
  [{ "/sys/module/apparmor/parameters/enabled": "Y\n" }, {}, { apparmor: { status: "disabled" } }],
  [
    { "/etc/os-release": "ID=raspbian\nVERSION_ID=12\n", "/etc/debian_version": "12.4\n" },
    { lsb: "/bin/lsb_release" },
    { distribution: "Debian", distribution_minor_version: "4", lsb: { id: "Raspbian" } },
  ],
  [{}, { uname: "aarch64\n", bits: "32\n" }, { userspace_bits: "32" }],
  [{ "/proc/sys/crypto/fips_enabled": "0\n" }, {}, { fips: false }],
  [{ "/etc/machine-id": "a\n", "/var/lib/dbus/machine-id": "b\n" }, {}, { machine_id: "b" }],
  [{ "/etc/resolv.conf": " nameserver \t ::1\n" }, {}, { dns: { nameservers: ["::1"] } }],
  [{ "/proc/cmdline": 'root=UUID=1 e=""\n' }, {}, { cmdline: { root: "UUID=1", e: "" } }],
  [{ "/etc/ssh/ssh_host_rsa_key.pub": "ssh-rsa K\n" }, {}, { ssh_host_key_rsa_public: "K" }],
])("the files %j and the command output %j yield the facts %j", (files, said, facts) =>
  expect(system(files, said)).toMatchObject(facts),
);

test("the first matching line of /etc/hosts gives the fqdn, regardless of whitespace and comments", () => {
  const hosts = "10.0.0.9 x.old # web\n  10.0.0.1 \t web.a.example web\n10.0.0.2 web.b.example web\n";
  expect(hostNameFacts("web", { hosts, resolved: "web.c" })).toEqual({
    hostname: "web",
    nodename: "web",
    fqdn: "web.a.example",
    domain: "a.example",
  });
});

test.each([
  ...["KVM", "Bochs", "AHV", "KVM Server"].map((text) => ["product_name", text, "kvm"]),
  ["product_name", "VMware7,1", "VMware"],
  ["product_name", "OpenStack Nova", "openstack"],
  ...["Amazon EC2", "QEMU", "Nutanix", "Google", "DigitalOcean"].map((text) => ["sys_vendor", text, "kvm"]),
  ["sys_vendor", "Microsoft Corporation", "VirtualPC"],
  ["sys_vendor", "oVirt", "oVirt"],
  ["sys_vendor", "Parallels Software International Inc.", "parallels"],
  ["sys_vendor", "Scaleway", "kvm"],
  ["sys_vendor", "KubeVirt", "KubeVirt"],
  ["sys_vendor", "OpenStack Foundation", "openstack"],
  ["bios_vendor", "Xen", "xen"],
  ["bios_vendor", "Hetzner", "kvm"],
  ["bios_vendor", "innotek GmbH", "virtualbox"],
])("the DMI field %s with the value %j indicates the virtualization type %s", (name, text, type) => {
  const typeOf = (said: string) =>
    virtualizationFacts(rawFactsOf({ files: { [`/sys/class/dmi/id/${name}`]: `${said}\n` } }))[
      "virtualization_type"
    ];
  expect([typeOf(text), typeOf(`Not ${text}`)]).toEqual([type, "NA"]);
});

test.each<[SampleHost["files"], string]>([
  [{ "/proc/1/environ": "A=1\0container=lxc\0" }, "lxc"],
  [{ "/proc/1/environ": "my_container=oci\0container=\0" }, "NA"],
  [{ "/proc/1/cgroup": "0::/docker/1\n" }, "docker"],
  [{ "/proc/1/cgroup": "0::/docker.service\n" }, "NA"],
  [{ "/proc/cpuinfo": "model name : Common KVM processor\n" }, "NA"],
  [{ "/proc/cpuinfo": "model name : QEMU Virtual CPU version 2.5+\n" }, "kvm"],
  [{ "/proc/cpuinfo": "processor : 0\nvendor_id : User Mode Linux\n" }, "uml"],
  [{ "/proc/cpuinfo": "processor : 0\nmodel name : UML\n" }, "uml"],
  [{ "/sys/class/dmi/id/sys_vendor": "Red Hat\n", "/sys/class/dmi/id/product_family": "RHV\n" }, "RHV"],
  [filesUnder("/sys/class/dmi/id", { product_family: "RHV" }), "NA"],
  [filesUnder("/sys/class/dmi/id", { product_name: "OpenStack Nova", sys_vendor: "QEMU" }), "openstack"],
  [filesUnder("/sys/class/dmi/id", { sys_vendor: "Amazon EC2", bios_vendor: "Xen" }), "xen"],
  [filesUnder("/sys/class/dmi/id", { sys_vendor: "Xenon" }), "NA"],
  [{ "/sys/class/dmi/id/bios_vendor": "Xen", "/proc/cpuinfo": "QEMU Virtual CPU" }, "xen"],
  [filesUnder("/sys/class/dmi/id", { sys_vendor: "Red Hat", product_name: "RHEV Hypervisor" }), "RHEV"],
  [{ "/sys/class/dmi/id/sys_vendor": "Red Hat\n" }, "NA"],
])("the files %j indicate the virtualization type %s", (files, type) => {
  expect(virtualizationFacts(rawFactsOf({ files }))["virtualization_type"]).toBe(type);
});

test.each<[SampleHost["files"], SampleHost["said"], unknown[]]>([
  [{}, { container: "xen\n" }, ["xen", "guest", [], []]],
  [{ "/proc/xen/capabilities": "control_d\n" }, { container: "xen\n" }, ["xen", "host", [], ["xen"]]],
  [
    { "/proc/1/cgroup": "0::/lxc/a" },
    { container: "openvz\nbeancounters\n" },
    ["openvz", "guest", ["lxc", "container"], ["openvz"]],
  ],
  [{ "/proc/modules": "virtio 1\n" }, {}, ["kvm", "guest", [], ["kvm"]]],
  [{ "/proc/modules": "kvm 1\n" }, { container: "vdsm\n" }, ["RHEV", "host", [], ["RHEV", "kvm"]]],
  [
    {},
    { product: "# a note\nVMware20,1\n", container: "kvmhost\n" },
    ["VMware", "guest", ["VMware"], ["kvm"]],
  ],
  [{}, { product: "BHYVE\n" }, ["bhyve", "guest", ["bhyve"], []]],
  [
    { "/proc/cpuinfo": "vendor_id : IBM/S390" },
    { container: "Hypervisor:  z/VM 7\n" },
    ["z/VM 7", "guest", ["PR/SM", "z/VM 7"], []],
  ],
  [
    { "/proc/cpuinfo": "vendor_id : IBM/S390" },
    { container: "no-lscpu\n" },
    ["ibm_systemz", "guest", ["PR/SM", "ibm_systemz"], []],
  ],
])(
  "the files %j and the command output %j give the virtualization type, role and technologies %j",
  (files, said, facts) => {
    expect(Object.values(virtualizationFacts(rawFactsOf({ files, said })))).toEqual(facts);
  },
);

test("each DMI fact is read from its own file", () => {
  const names = Object.entries({
    bios: "date vendor version",
    board: "asset_tag name serial vendor version",
    chassis: "asset_tag serial vendor version",
    product: "name serial uuid version",
  }).flatMap(([part, fields]) => fields.split(" ").map((field) => `${part}_${field}`));
  const facts = Object.fromEntries(names.map((name) => [name, `the ${name}`]));
  expect(
    hardwareFacts(rawFactsOf({ files: filesUnder("/sys/class/dmi/id", { ...facts, chassis_type: "36" }) })),
  ).toMatchObject({
    ...facts,
    form_factor: "Stick PC",
  });
});

test.each([
  [1, "512.00 Bytes"],
  [3, "1.50 KB"],
  [2 ** 31, "1.00 TB"],
  [2 ** 51, "1024.00 PB"],
])("a disk of %d sectors has the size %s", (sectors, size) => {
  expect(hardwareFacts(rawFactsOf({ files: { "/sys/block/sda/size": `${sectors}\n` } }))).toMatchObject({
    devices: { sda: { size } },
  });
});

test("an unpartitioned disk reports its holders, SAS fields and labels, and spaces in labels and mount points are kept", () => {
  const files = {
    ...filesUnder("/sys/block/sdb", {
      size: "1",
      "holders/md0/size": "1",
      "device/sas_address": "0x5\n",
      "device/sas_device_handle": "0x9\n",
    }),
    "/proc/mounts": "/dev/sdb /a\\040b\\040c xfs rw 0 0\nrpool/home /home zfs rw 0 0\n",
    "/proc/self/mountinfo": "1 2 8:1 /part /a\\040b\\040c rw\n",
  };
  const disks = "/dev/disk/by-label:\nl 1 a\\x20b\\x2fc -> sdb\n/dev/disk/by-uuid:\nl 1 u-1 -> ../../sdb\n";
  expect(hardwareFacts(rawFactsOf({ files, said: { disks } }))).toMatchObject({
    devices: {
      sdb: { holders: ["md0"], sas_address: "0x5", sas_device_handle: "0x9", links: { labels: ["a b/c"] } },
    },
    mounts: [{ mount: "/a b c", options: "rw,bind", uuid: "u-1" }],
  });
});
