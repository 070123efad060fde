import type { ServerState } from "../../zookeeper/server-state.ts";
import type { MasterInfo } from "../protocol/master-info.ts";

/** How a master becomes the leader: by an election in ZooKeeper, or at once when it is alone. */
export interface Electorate {
  /** Stands until `withdraw`. `watcher` is told of every change, in order; `elected` at most once, then `deposed`. */
  stand(own: MasterInfo, watcher: ElectionWatcher): Candidacy;
  /** Whether it hears nothing of the election just now. Left out where a master stands alone. */
  isCutOff?(): boolean;
  /** All that stand, for show. Left out where a master stands alone. */
  contenders?(): Promise<readonly MasterInfo[]>;
  /** The servers that hold the election, for show as well. */
  servers?(): Promise<readonly ServerState[]>;
}
interface ElectionWatcher {
  elected(): void;
  /** Leadership is over, or can no longer be sure: act at once. The candidacy is over with it. */
  deposed(why: string): void;
  leaderChanged(leader: MasterInfo | undefined): void;
}
export interface Candidacy {
  /** Whether it may lead right now, by its own clock: a process that was paused finds out before it acts. */
  mayLead(): boolean;
  withdraw(): Promise<void>;
}

/** How an agent finds the leading master. */
export interface LeaderSource {
  /** Calls back at once when known, and at every change. Ends by the returned function. */
  watch(onLeader: (leader: MasterInfo | undefined) => void): () => Promise<void>;
}

export interface RunningDaemon {
  readonly url: string;
  stop(): Promise<void>;
}

export type Log = (line: string) => void;

/** For one master without ZooKeeper: elected as soon as it stands. */
export const soleMaster: Electorate = {
  stand(own, watcher) {
    queueMicrotask(() => {
      watcher.leaderChanged(own);
      watcher.elected();
    });
    return { mayLead: () => true, withdraw: () => Promise.resolve() };
  },
};

/** For an agent that is told its master's address: `--master=host:port`. */
export const fixedLeader = (leader: MasterInfo): LeaderSource => ({
  watch(onLeader) {
    onLeader(leader);
    return () => Promise.resolve();
  },
});
