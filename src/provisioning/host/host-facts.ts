/** What modules know of a host. Filled in by host/facts-script.ts. */

export interface HostFacts {
  /** Always known after connecting, gathered or not: the few things modules decide by. */
  readonly base: {
    readonly serviceManager: "systemd" | "sysvinit" | "upstart" | "none";
    readonly packageManager: "apt" | "dnf" | "apk" | "none";
    /** Of what some of our modules count on: small tools by name, "Linux", "init" (systemd, or plain init scripts). */
    readonly lacks?: readonly string[];
    readonly uid: number;
    readonly user: string;
    readonly home: string;
    /** Where most tasks act that become somebody. */
    readonly rootHome?: string;
    /** /etc/machine-id: two inventory names of one machine share it. Absent where there is none. */
    readonly machineId?: string;
  };
}
