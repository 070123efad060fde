/** What only the leader answers: the others redirect to it, a leader that is still recovering asks for patience. */
import { HttpError } from "../../http/http-error.ts";
import type { Handler } from "../../http/http-server.ts";
import { emptyResponse } from "../../http/response.ts";
import { masterHostPort } from "../protocol/master-info.ts";
import type { MasterCore } from "./decide.ts";
import type { MasterDaemon } from "./master-daemon.ts";

export type LeaderHandler = (request: Parameters<Handler>[0], core: MasterCore) => ReturnType<Handler>;

export const leaderUrl = (daemon: MasterDaemon): string | undefined => {
  if (daemon.leader === undefined) return undefined;
  const { host, port } = masterHostPort(daemon.leader);
  return `//${daemon.leader.hostname ?? host}:${port}`;
};

/** Behind `provision open` a redirect leads nowhere, and only a new connection finds the leader. */
const comeAnew = { Connection: "close" };

export const onLeader =
  (daemon: MasterDaemon, handle: LeaderHandler): Handler =>
  async (request) => {
    await daemon.tookOver();
    const { core, leader, own } = daemon;
    if (core !== undefined) return await handle(request, core);
    if (daemon.isRecovering)
      throw new HttpError({ status: 503, message: "Master has not finished recovery" });
    const url = leader === undefined || leader.id === own.id ? undefined : leaderUrl(daemon);
    if (url === undefined)
      throw new HttpError({ status: 503, message: "No leader elected", headers: comeAnew });
    return emptyResponse(307, { Location: `${url}${request.path}${request.search}`, ...comeAnew });
  };
