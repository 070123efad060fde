import { namesOf } from "../host/facts-system.ts";
import { bytesOf, namedLines } from "../module-kit/answers.ts";
import { defineArgs, text } from "../module-kit/arguments.ts";
import { defineModule } from "../module-kit/define-module.ts";
import type { Plan } from "../module-kit/module.ts";
import { nothing } from "../module-kit/plan.ts";
import { fileAt } from "../module-kit/plan-file.ts";
import { isChrootSh } from "./parts/in-chroot.ts";

const namesSh = `printf 'now %s\\nsaved %s\\n' "$(hostname)" "$(head -n 1 /etc/hostname 2>/dev/null)"
${isChrootSh} && echo chroot
sed 's/^/hosts /' /etc/hosts 2>/dev/null; exit 0`;

/** Debian's program refuses an underscore, which the kernel takes. */
const tellKernelSh = 'hostname "$1" 2>/dev/null || echo "$1" >/proc/sys/kernel/hostname';

/** As DNS writes a full name. hostnamectl takes the dot off too. */
const withoutDot = (name: string): string => name.replace(/\.$/, "");

export default defineModule({
  kind: "host",
  name: "hostname",
  summary: "Sets the name of the host, now and for the next boot.",
  note: "It works in containers too.",
  args: defineArgs(
    {
      name: text("The name.", { required: true }),
      use: text("Of Ansible: /etc/hostname is always set, and so is the kernel outside of a chroot.", {
        default: "auto",
      }),
    },
    {
      check: ({ name }) =>
        /^[A-Za-z0-9]([\w.-]{0,62}[A-Za-z0-9])?\.?$/.test(name)
          ? undefined
          : `"${name}" is not a host's name`,
    },
  ),
  example: "- name: called as in the inventory\n  hostname: {name: '{{ inventory_hostname }}'}\n",
  reads: "host",
  ask: () => ({
    names: { of: "script", sh: namesSh, args: [] },
    file: { of: "path", path: "/etc/hostname", want: ["stat"], follow: true },
  }),
  read({ names, file }, { name }) {
    const said = namedLines(names);
    // The kernel of a chroot is another machine's, and keeps its name.
    const now = said.has("chroot") ? withoutDot(name) : said.one("now");
    return { now, saved: said.one("saved").trim(), hosts: said.all("hosts").join("\n"), stat: fileAt(file) };
  },
  /** Not by hostnamectl, which fails where /etc/hostname is mounted, as in containers. */
  plan(args, { now, saved, stat }): Plan {
    const name = withoutDot(args.name);
    if (now === name && saved === name) return nothing;
    const diffs = [{ path: "hostname", before: `${now === name ? saved : now}\n`, after: `${name}\n` }];
    const file = {
      do: "write" as const,
      why: "write /etc/hostname",
      path: "/etc/hostname",
      from: { bytes: bytesOf(`${name}\n`) },
      mode: stat === undefined ? "0644" : undefined,
      replaces: stat,
    };
    const argv = name.includes("_") ? ["sh", "-c", tellKernelSh, "sh", name] : ["hostname", name];
    const live = { do: "run" as const, why: `name the host ${name}`, argv };
    return { steps: [...(saved === name ? [] : [file]), ...(now === name ? [] : [live])], diffs };
  },
  /** Of a name that was right already the facts know more: what the resolver says. */
  result({ hosts }, { changed }, { name }) {
    const { hostname, nodename, fqdn, domain } = namesOf(withoutDot(name), { hosts });
    const names = { ansible_hostname: hostname, ansible_nodename: nodename };
    return {
      name,
      ansible_facts: changed ? { ...names, ansible_fqdn: fqdn, ansible_domain: domain } : names,
    };
  },
});
