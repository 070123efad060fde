/** What the host stands in the way with, said so that its operator knows what to do. */
import { type ErrorFields, ProvisionError } from "../base/errors.ts";
import { reasonOf } from "../base/system-error.ts";

type SystemError = NodeJS.ErrnoException & {
  readonly address?: string;
  readonly port?: number;
  readonly hostname?: string;
};

const listenErrors: Readonly<Record<string, (port: number | undefined) => Omit<ErrorFields, "action">>> = {
  EADDRINUSE: (port) => ({
    code: "port-in-use",
    state: "another process does",
    fix: `ss -ltnp "sport = :${port}" names it`,
    obstacle: { port },
  }),
  EADDRNOTAVAIL: () => ({
    code: "bad-flag",
    state: "this host has no such address",
    fix: "ip address lists what it has",
  }),
  EACCES: () => ({ code: "bad-flag", state: "only root may", fix: "choose a port from 1024 on" }),
};

const fileFixes: Readonly<Record<string, string>> = {
  EACCES: "give the folder to the daemon's user, or the daemon another folder",
  EEXIST: "give the daemon a folder",
  EDQUOT: "quota shows what is used up",
  EMFILE: "let the daemon open more files: LimitNOFILE= in its unit, or ulimit -n",
  ELOOP: "give the daemon a folder without a circle of links",
  ENAMETOOLONG: "give the daemon a folder with a shorter path",
  ENOENT: "give the daemon a folder that is there, or can be made",
  ENOSPC: "df -h shows which disk is full",
  ENOTDIR: "give the daemon a folder",
  EPERM: "run the daemon as root",
  EROFS: "give the daemon a folder that can be written to",
};

/** Anything else is a defect of ours, and stays as it is. `file`: what was written to, if the error does not tell. */
export function hostError(error: unknown, file?: string): unknown {
  if (error instanceof ProvisionError || !(error instanceof Error) || !("code" in error)) return error;
  const { code = "", syscall, address, port, hostname, path = file } = error as SystemError;
  if (syscall === "getaddrinfo")
    return new ProvisionError({
      code: "bad-flag",
      action: `listen on ${hostname}`,
      state: "it is no address, and no name that this host knows",
      fix: "ip address lists what it has",
      cause: error,
    });
  const listening = syscall === "listen" || syscall === "bind" ? listenErrors[code]?.(port) : undefined;
  if (listening !== undefined)
    return new ProvisionError({ action: `listen on ${address}:${port}`, ...listening, cause: error });
  const fix = fileFixes[code];
  if (fix === undefined) return error;
  const action = path === undefined ? "write to disk" : `use "${path}"`;
  const obstacle = code === "EEXIST" ? { file: path } : undefined;
  return new ProvisionError({
    code: "unusable-folder",
    action,
    state: reasonOf(error),
    fix,
    obstacle,
    cause: error,
  });
}
