/** roles/scheduler-runtime/files/urls.sh: the URLs of a host's daemons before a run changes them. */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { packageRoot } from "../support/provision.ts";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "provision-urls-"));
  await mkdir(join(root, "etc"));
});
afterEach(() => rm(root, { recursive: true, force: true }));

test.each([
  [
    "a host's config files specify",
    {
      "default/mesos": "LOGS=/var/log/mesos\nMESOS_TLS_DIR=/etc/provision/tls\n",
      "default/mesos-master": "PORT=5055\nZK=`cat /etc/mesos/zk`\n",
      "mesos-master/ip": "10.0.0.7\n",
      "marathon/conf/http_port": "8081\n",
      "mesos-slave/port": "5052\n",
    },
    {
      "mesos-master": "https://10.0.0.7:5055",
      marathon: "https://10.0.0.7:8081",
      "mesos-slave": "https://10.0.0.1:5052",
    },
  ],
  [
    "are usual",
    {},
    {
      "mesos-master": "http://10.0.0.1:5050",
      marathon: "http://10.0.0.1:8080",
      "mesos-slave": "http://10.0.0.1:5051",
    },
  ],
])(
  "urls.sh prints each daemon's URL with its configured or default scheme, address and port (case: URLs that %s)",
  async (_, files, urls) => {
    for (const [name, text] of Object.entries(files)) {
      await mkdir(dirname(join(root, "etc", name)), { recursive: true });
      await writeFile(join(root, "etc", name), text);
    }
    const script = join(packageRoot, "roles/scheduler-runtime/files/urls.sh");
    expect(JSON.parse(await runProgram("sh", [script, "10.0.0.1", root]))).toEqual(urls);
  },
);
