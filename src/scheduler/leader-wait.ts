/** How a request waits between two leaders. A leader's session takes 8 seconds to end, and ZooKeeper 4 to elect. */
export const leaderWait = { mostMs: 20_000, inAHurryMs: 2_500, lookAgainMs: 250 } as const;
