/** A secret archive is a gzipped tar file that the agent unpacks on its tmpfs and mounts into a container. */

/** `file` mounts the archive's only file. `directory` mounts all of its entries. */
export const unpackKinds = ["file", "directory"] as const;
export type UnpackKind = (typeof unpackKinds)[number];

/** The `source.type` of such a volume. Daemons that cannot unpack reject the type, so they never mount the raw archive. */
export const secretArchiveType = "SECRET_ARCHIVE";

/**
 * The PAX header of a file that keeps its mode and owner, such as a private key. Every user of the container can read
 * any other file.
 */
export const privateFileHeader = "PROVISION.private";

/** Encrypted and in base64, an archive must fit in one ZooKeeper node of 1 MiB. */
export const maxArchiveBytes = 512 * 1024;
/** Unpacked files stay in the host's memory, once for each instance. Each entry takes at least one page. */
export const maxUnpackedBytes = 8 * 1024 * 1024;
export const maxArchiveEntries = 2_000;
