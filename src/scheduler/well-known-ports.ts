/** Guesses a TCP port's protocol from its number. */

/** The common databases, caches and brokers, including those that speak HTTP. */
export const databasePorts: ReadonlySet<number> = new Set([
  1433, 1521, 1883, 2181, 2379, 3306, 4222, 5432, 5671, 5672, 5984, 6333, 6379, 6432, 6650, 7474, 7687, 8529,
  9042, 9092, 9200, 9300, 11_211, 15_672, 26_257, 26_379, 27_017, 28_015, 29_092, 33_060, 61_616,
]);

/** SSH, mail, DNS, LDAP, log collectors, and the common databases and brokers. */
const nonHttpPorts: ReadonlySet<number> = new Set([
  21, 22, 25, 53, 110, 143, 389, 465, 514, 587, 601, 636, 993, 995, 1025, 1433, 1883, 2181, 2222, 3306, 4222,
  5044, 5432, 5672, 6379, 9042, 9092, 11_211, 24_224, 27_017,
]);

/** Any port that is not well known is assumed to speak HTTP. */
export function likelySchemeOf(containerPort: number): "http" | "https" | "tcp" {
  if (nonHttpPorts.has(containerPort)) return "tcp";
  return [443, 8443].includes(containerPort) ? "https" : "http";
}
