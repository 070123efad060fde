/** A real ACME server (pebble) that validates by HTTP-01, with a DNS server that resolves every name to this machine. */
import { execFileSync, spawn } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { pause } from "../../src/base/time/timers.ts";
import { killOnParentExit } from "./kill-on-parent-exit.ts";
import { freePorts } from "./zookeeper.ts";

export const whyNoAcme = ["/usr/bin/pebble", "/usr/bin/acme-tiny"].every((path) => existsSync(path))
  ? undefined
  : "the packages pebble and acme-tiny are not installed";

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1" }, () => socket.destroy());
    socket.once("error", () => resolve(false)).once("close", () => resolve(true));
  });

export interface AcmeServer {
  readonly port: number;
  /** Returns the root certificate of the issued certificates, as PEM. */
  root(): string;
  /** Paths of the API's self-signed certificate and its key. */
  readonly certificate: string;
  readonly key: string;
  /** The command with which the ingress orders a certificate: acme-tiny, with this account key. */
  order(accountKey: string): readonly string[];
  stop(): Promise<void>;
}

/** Starts the ACME server. It fetches challenges from `httpPort` instead of port 80. */
export async function startAcmeServer(folder: string, httpPort: number): Promise<AcmeServer> {
  const [api = 0, management = 0, dns = 0, dnsManagement = 0, tls = 0] = await freePorts(5);
  const [certificate, key] = [join(folder, "acme.crt"), join(folder, "acme.key")];
  execFileSync(
    "openssl",
    [
      ...["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", "-subj", "/CN=localhost"],
      ...["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
    ],
    { stdio: "ignore" },
  );
  const config = {
    listenAddress: `127.0.0.1:${api}`,
    managementListenAddress: `127.0.0.1:${management}`,
    certificate,
    privateKey: key,
    httpPort,
    tlsPort: tls,
  };
  writeFileSync(join(folder, "acme.json"), JSON.stringify({ pebble: config }));
  const names = spawn(
    "pebble-challtestsrv",
    [
      ...["-http01", "", "-https01", "", "-tlsalpn01", "", "-defaultIPv6", ""],
      ...["-dns01", `127.0.0.1:${dns}`, "-management", `127.0.0.1:${dnsManagement}`],
    ],
    { stdio: "ignore" },
  );
  const server = spawn("pebble", ["-config", join(folder, "acme.json"), "-dnsserver", `127.0.0.1:${dns}`], {
    stdio: "ignore",
    env: { ...process.env, PEBBLE_VA_NOSLEEP: "1" },
  });
  const children = [names, server];
  children.forEach(killOnParentExit);
  while (!(await isListening(api))) await pause(20);
  return {
    port: api,
    root: () =>
      execFileSync(
        "curl",
        ["-sSf", "--noproxy", "*", "--cacert", certificate, `https://127.0.0.1:${management}/roots/0`],
        {
          encoding: "utf8",
        },
      ),
    certificate,
    key,
    order: (accountKey) => [
      "sh",
      "-c",
      `SSL_CERT_FILE="$0" exec acme-tiny --quiet --disable-check --directory-url "$1" --account-key "$2" \\
        --acme-dir "$3" --csr "$3/request.csr" >"$3/issued.pem"`,
      certificate,
      `https://127.0.0.1:${api}/dir`,
      accountKey,
    ],
    stop: async () => {
      for (const child of children) {
        if (child.exitCode !== null || child.signalCode !== null) continue;
        const exited = new Promise((resolve) => child.once("exit", resolve));
        child.kill();
        await exited;
      }
    },
  };
}
