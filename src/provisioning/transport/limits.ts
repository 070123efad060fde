/** Size and time limits of the transports. */
export const limits = {
  /** Maximum input that is sent before the host confirms that the program has started. */
  earlyInputBytes: 32_000,
  /** Maximum output of one script, stdout and stderr together, that the controller holds in memory. */
  frameOutputBytes: 64 * 1024 * 1024,
  /** Time after a step ends for all processes to close its stdout and stderr. A loaded host needs 20 ms or more. */
  cleanTimeoutMs: 500,
  /**
   * How long and how much a step's child processes may keep writing after the step ends. A logger has at most one pipe
   * buffer left to write, while a daemon never stops.
   */
  childrenOutputMs: 15_000,
  childrenOutputBytes: 16 * 1024 * 1024,
  /** How long to wait for more output from a step's child processes once they are silent, as in Ansible's `run_command`. */
  childrenPauseMs: 1000,
  /**
   * Time that a script gets to clean up after an interrupt cuts off its streamed input. The run as a whole waits longer
   * than this.
   */
  clearUpMs: 2000,
  /**
   * How long to wait for a killed shell's remaining output, once the shell that killed it has responded on the same
   * connection.
   */
  lateOutputMs: 50,
  /**
   * How many replaced shells keep their channel open because a daemon still holds their output. sshd allows 10 channels
   * per connection.
   */
  parkedShells: 3,
  /**
   * At most `youngRelays` TCP connections are relayed through the host's bash at once. Connections older than
   * `youngRelayMs` do not count.
   */
  youngRelays: 6,
  youngRelayMs: 500,
  /** Time from opening a channel to the shell's first output. sudo may have to query a directory service. */
  shellOpenTimeoutMs: 30_000,
  /** Maximum output of a login shell before the target shell responds, and the most that errors show of it. */
  loginOutputBytes: 64 * 1024,
  /** Maximum login output before a program on its own channel starts. More output closes the channel. */
  programLoginOutputBytes: 1024 * 1024,
  /**
   * Size of a file chunk. One dd on the host reads it as one block (0.4 ms). Up to one chunk is still sent after an
   * interrupt.
   */
  transferChunkBytes: 1024 * 1024,
  /** Downloaded bytes that may wait for the disk before the sender is paused. */
  downloadAheadBytes: 4 * 1024 * 1024,
  /** Maximum unsolicited output read from a peer (wait_for with a port and search_regex). */
  listenBytes: 1024 * 1024,
  /** Keepalive interval for an idle connection, and the number of missed replies after which it counts as dead. */
  keepaliveIntervalMs: 10_000,
  keepaliveCountMax: 3,
  /** Connecting is retried, because sshd drops new connections while 10 are unauthenticated (MaxStartups 10:30:100). */
  connectAttempts: 5,
  connectRetryMs: 400,
  /** Pause between the attempts of ssh's ConnectionAttempts. */
  attemptPauseMs: 1000,
  connectsInFlight: 8,
  /**
   * Time from accepting the host key to the login. sshd may query DNS or a directory service, and a hardware token
   * waits for a touch.
   */
  loginTimeoutMs: 60_000,
  /** How long an unresponsive SSH agent is skipped. Otherwise each host would wait for it again. */
  silentAgentMs: 300_000,
  /** Time from sending the disconnect until the connection must be closed. */
  closeTimeoutMs: 1000,
  /** The smallest maximum packet size that a host may announce for a channel. OpenSSH announces 32 KiB. */
  leastPacketBytes: 512,
  /**
   * The requested and the maximum prime size of a Diffie-Hellman group exchange. Testing 3072 bits takes 2 s, and the
   * time grows cubically.
   */
  groupBits: 3072,
  maxGroupBits: 4096,
  /** Minimum time between two group exchanges on one connection. */
  groupPauseMs: 60_000,
  proxyJumps: 8,
  /** Timeout for the command of an ssh_config "Match exec". */
  matchExecMs: 30_000,
  redirects: 10,
} as const;
