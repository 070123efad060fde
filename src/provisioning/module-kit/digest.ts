import { hash } from "node:crypto";

export const digestAlgorithms = ["md5", "sha1", "sha224", "sha256", "sha384", "sha512"] as const;
export type DigestAlgorithm = (typeof digestAlgorithms)[number];

export const digestOf = (bytes: Uint8Array | string, algorithm: DigestAlgorithm): string =>
  hash(algorithm, bytes);
