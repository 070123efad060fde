/** The `backup-store` program. systemd passes it the listening socket. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { z } from "zod";
import { parseJson } from "../../base/data/parse-json.ts";
import { startTimer } from "../../base/time/timers.ts";
import { HostTls } from "../host-tls.ts";
import { logToStderr } from "../run-daemon.ts";
import { createStoreServer } from "./serve-store.ts";
import { StoreFiles } from "./store-files.ts";

const settingsSchema = z.object({
  directory: z.string(),
  maxPercent: z.number(),
  minFreeGb: z.number(),
  tlsDirectory: z.string(),
});

const systemdSocket = { fd: 3 };
const idleMs = 60_000;

export async function storeMain([file]: readonly string[]): Promise<number> {
  if (file === undefined) {
    process.stderr.write("Usage: backup-store SETTINGS_FILE\n");
    return 1;
  }
  const { directory, maxPercent, minFreeGb, tlsDirectory } = settingsSchema.parse(
    parseJson(readFileSync(file, "utf8")),
  );
  const files = await StoreFiles.open(directory, { maxPercent, minFreeBytes: minFreeGb * 2 ** 30 });
  const server = createStoreServer(files, { tls: HostTls.in(tlsDirectory), log: logToStderr });
  const exitLater = () => startTimer(idleMs, () => server.close());
  let [connections, timer] = [0, exitLater()];
  server.on("connection", (socket: Socket) => {
    connections += 1;
    timer.stop();
    socket.once("close", () => {
      connections -= 1;
      if (connections === 0) timer = exitLater();
    });
  });
  await once(server.listen(systemdSocket), "close");
  return 0;
}
