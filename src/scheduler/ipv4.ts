/** Arithmetic on IPv4 addresses and networks in CIDR notation. */
import { isIPv4 } from "node:net";

const numberOf = (address: string): number =>
  Buffer.from(address.split(/[./]/, 4).map(Number)).readUInt32BE();

export const sizeOf = (network: string): number => 2 ** (32 - Number(network.split("/")[1]));

export function addressAt(network: string, offset: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(numberOf(network) + offset);
  return bytes.join(".");
}

export function isInNetwork(address: string | undefined, network: string): address is string {
  const offset = address !== undefined && isIPv4(address) ? numberOf(address) - numberOf(network) : -1;
  return offset >= 0 && offset < sizeOf(network);
}

/** The prefix length of a group network's subnet. The rules treat an older /24 as four of them. */
export const subnetPrefix = 26;
export const subnetSize = 2 ** (32 - subnetPrefix);

/** Returns the first address of the /26 that contains `address`. */
export const subnetOf = (address: string): string => addressAt(address, -(numberOf(address) % subnetSize));
