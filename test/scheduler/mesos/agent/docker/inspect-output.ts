/** The JSON that Docker gives for a container or an image, with only the fields that the agent reads. */
export const neverStarted = "0001-01-01T00:00:00Z";

export const containerJson = (state: object = {}, ips: readonly string[] = []): string =>
  JSON.stringify({
    State: {
      Running: false,
      StartedAt: "2026-01-02T03:04:05Z",
      FinishedAt: neverStarted,
      Pid: 0,
      ExitCode: 0,
      OOMKilled: false,
      Error: "",
      ...state,
    },
    NetworkSettings: { Networks: Object.fromEntries(ips.map((IPAddress, index) => [index, { IPAddress }])) },
  });

export const imageJson = (Config: object = {}): string => JSON.stringify({ Id: "sha256:1", Config });
