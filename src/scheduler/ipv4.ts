/** Arithmetic on IPv4 addresses and networks in CIDR notation. */
import { isIPv4 } from "node:net";

/** Avoids a Buffer, because the bridge calls it several times for each container whenever an app changes. */
function numberOf(address: string): number {
  let [number, byte] = [0, 0];
  for (const character of address) {
    if (character === "/") break;
    if (character === ".") [number, byte] = [(number + byte) * 256, 0];
    else byte = byte * 10 + Number(character);
  }
  return number + byte;
}

export const sizeOf = (network: string): number =>
  2 ** (32 - Number(network.slice(network.indexOf("/") + 1)));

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
