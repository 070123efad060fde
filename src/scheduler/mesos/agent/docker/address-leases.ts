/**
 * Divides this host's block of the routed network. It remembers each Docker network's subnet and each service's
 * addresses in a file, because Docker forgets both when the network or the container is removed.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { hasCode, systemErrorDescription } from "../../../../base/errors/system-error.ts";
import { addressAt, isInNetwork, sizeOf, subnetOf, subnetPrefix, subnetSize } from "../../../ipv4.ts";
import { checkStoredFormat } from "../../../stored-format.ts";
import type { Log } from "../../shared/coordination.ts";

/** Format 1 needs no `prefix`, because all of its subnets are a /24. */
const format = 2;
const entrySchema = z.object({
  network: z.string(),
  /** The subnet's first address. */
  subnet: z.ipv4(),
  prefix: z.literal([24, subnetPrefix]).default(24),
  leases: z.array(z.object({ holder: z.string(), address: z.ipv4() })),
});
const fileSchema = z.object({ format: z.literal([1, format]), subnets: z.array(entrySchema) });
type Entry = z.infer<typeof entrySchema>;

/** New containers get the offsets 2 to 62, also in a /24. */
const containersPerSubnet = subnetSize - 3;

const cidrOf = (subnet: string, prefix = subnetPrefix): string => `${subnet}/${prefix}`;

export class AddressLeases {
  readonly #file: string;
  readonly #log: Log;
  /** Oldest first. */
  #entries: Entry[];
  /** The latest offset given out in each subnet. */
  readonly #cursors = new Map<string, number>();

  /** Throws if the file is unreadable or from a later release. */
  constructor(file: string, log: Log) {
    this.#file = file;
    this.#log = log;
    this.#entries = readEntries(file, log);
  }

  /** Lists the subnets to try for a new Docker network, in CIDR notation: its former one, then unused ones. */
  subnetsFor(network: string, block: string): readonly string[] {
    const entries = this.#entries.filter(({ subnet }) => isInNetwork(subnet, block));
    const former = entries
      .filter((entry) => entry.network === network)
      // A /24 shrinks unless a service would lose its address.
      .map(({ subnet, prefix, leases }) =>
        cidrOf(subnet, leases.every(({ address }) => subnetOf(address) === subnet) ? subnetPrefix : prefix),
      );
    const known = new Set(entries.flatMap(({ subnet, prefix }) => subnetsIn(cidrOf(subnet, prefix))));
    // The first /24 has the host's tunnel address.
    const unused = subnetsIn(block)
      .slice(256 / subnetSize)
      .filter((subnet) => !known.has(subnet));
    return [...former, ...unused.map((subnet) => cidrOf(subnet))];
  }

  /**
   * Lists the subnets of the networks that are not among `existing`, those with leases last. Try them only if no other is
   * left, because other hosts may still attribute a subnet to its former group.
   */
  reusableSubnets(existing: readonly string[], block: string): readonly string[] {
    return this.#entries
      .filter(({ network, subnet }) => !existing.includes(network) && isInNetwork(subnet, block))
      .sort((a, b) => Math.sign(a.leases.length) - Math.sign(b.leases.length))
      .map(({ subnet }) => cidrOf(subnet));
  }

  /** Records that `network` has `subnet`. Pass `prefix` when the network has just been created. */
  assignSubnet(network: string, subnet: string, prefix?: number): void {
    const known = this.#entries.find((entry) => entry.network === network && entry.subnet === subnet);
    if (known !== undefined && known.prefix === (prefix ?? known.prefix)) return;
    const others = this.#entries.filter((entry) => entry.network !== network && entry.subnet !== subnet);
    const leases = known?.leases ?? [];
    this.#entries = [...others, { network, subnet, prefix: prefix === 24 ? 24 : subnetPrefix, leases }];
    this.#save();
  }

  hasLease(network: string, holder: string | undefined): boolean {
    return this.#entries.some(
      (one) => one.network === network && one.leases.some((lease) => lease.holder === holder),
    );
  }

  leasesOf(subnet: string, holder: string): readonly string[] {
    return this.#entryOf(subnet).leases.flatMap((lease) => (lease.holder === holder ? lease.address : []));
  }

  /**
   * Returns an address that is not in `used`, or undefined if all are used or leased. A `holder` gets one of its earlier
   * addresses if it can. Others rotate, so that a client's cached address does not soon lead to another service.
   */
  take(subnet: string, used: ReadonlySet<string>, holder: string | undefined): string | undefined {
    const own =
      holder === undefined ? undefined : this.leasesOf(subnet, holder).find((one) => !used.has(one));
    if (own !== undefined) return own;
    const entry = this.#entryOf(subnet);
    const cursor = this.#cursors.get(subnet) ?? -1;
    const slots = Array.from(
      { length: containersPerSubnet },
      (_, at) => (cursor + 1 + at) % containersPerSubnet,
    );
    const leased = entry.leases.map(({ address }) => address);
    const slot = slots.find((one) => {
      const address = addressAt(subnet, one + 2);
      return !used.has(address) && !leased.includes(address);
    });
    if (slot === undefined) return undefined;
    this.#cursors.set(subnet, slot);
    const address = addressAt(subnet, slot + 2);
    if (holder === undefined) return address;
    entry.leases.push({ holder, address });
    this.#save();
    return address;
  }

  #entryOf(subnet: string): Entry {
    const entry = this.#entries.find((one) => one.subnet === subnet);
    if (entry === undefined) throw new Error(`the subnet ${subnet} is not assigned`);
    return entry;
  }

  /** A failure is only logged, because tasks must still start when the disk is full. */
  #save(): void {
    // An upgrade that fails is rolled back to a release that may read only format 1.
    const required = this.#entries.every(({ prefix }) => prefix === 24) ? 1 : format;
    try {
      writeFileSync(`${this.#file}.new`, JSON.stringify({ format: required, subnets: this.#entries }), {
        flush: true,
      });
      renameSync(`${this.#file}.new`, this.#file);
    } catch (error) {
      this.#log(`cannot write ${this.#file}: ${systemErrorDescription(error)}`);
    }
  }
}

const subnetsIn = (network: string): readonly string[] =>
  Array.from({ length: sizeOf(network) / subnetSize }, (_, at) => addressAt(network, at * subnetSize));

function readEntries(file: string, log: Log): Entry[] {
  try {
    const json = parseJson(readFileSync(file, "utf8"));
    checkStoredFormat(file, z.object({ format: z.number() }).parse(json).format, format);
    return fileSchema.parse(json).subnets;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof z.ZodError) {
      renameSync(file, `${file}.corrupt`);
      log(`moved the corrupt ${file} to ${file}.corrupt; services get new addresses when they restart`);
    } else if (!hasCode(error, "ENOENT")) throw error;
    return [];
  }
}
