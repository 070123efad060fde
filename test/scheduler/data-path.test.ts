import { expect, test } from "vitest";
import { isDataPath } from "../../src/scheduler/data-path.ts";

test.each([
  "/srv/files",
  "/data",
  "/home/ann/db",
  "/var/lib/postgresql",
  "/etc/letsencrypt",
  "/opt/app/acme.json",
  "/library",
])("%s holds an app's data", (path) => expect(isDataPath(path)).toBe(true));

test.each([
  ...[
    "/",
    "/etc",
    "/var/lib",
    "/tmp",
    "/var/log/nginx",
    "/var/run/docker.sock",
    "/srv/lxd/unix.socket",
    "/proc",
  ],
  ...[
    "/var/lib/docker/containers",
    "/var/lib/provision-backup-store",
    "/etc/provision/tls",
    "/usr/bin/docker",
  ],
])("%s belongs to the host", (path) => expect(isDataPath(path)).toBe(false));
