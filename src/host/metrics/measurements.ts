import type { Observation } from "../../health/mod.ts";
import type {
  LimitedConnections,
  NetworkTraffic,
  ReconcilerStats,
  RefusedFrames,
} from "../../kernel/mod.ts";
import type { HostStatus } from "../../model/mod.ts";
import type { AppCounters } from "../../protocol/http/mod.ts";

/** Maximum number of networks that have series in one family. */
export const MAX_NETWORKS = 256;

/** Everything that the metrics of one agent are made from. */
export interface Measurements {
  /** The host; on the leader, also the cluster. */
  readonly observation: Observation & { readonly host: HostStatus };
  /** At most {@linkcode MAX_NETWORKS}. */
  readonly traffic: readonly NetworkTraffic[];
  /** Since the agent's start. */
  readonly reconciler: ReconcilerStats;
  /** Only of the peers that have any. */
  readonly refusedFrames: readonly RefusedFrames[];
  /** One for each connection limit of this host's networks. */
  readonly limitedConnections: readonly LimitedConnections[];
  /** By listener: `socket`, and on a manager `control`. */
  readonly api: Readonly<Record<string, AppCounters>>;
  /** The agent's process. `startedAtMs` is in ms since 1970. */
  readonly process: {
    readonly cpuSeconds: number;
    readonly residentBytes: number;
    readonly startedAtMs: number;
  };
}
