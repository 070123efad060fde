/** Where root's notes of handlers that are owed lie on a host. */
export const owedFolder = "/var/lib/provision/owed";
