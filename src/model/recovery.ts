import type { Id } from "../base/mod.ts";

/** Result of a recovery or a restore. */
export interface RecoveryReport {
  /** The cluster. */
  readonly clusterId: Id;
  /** The new incarnation, with its generation. */
  readonly incarnation: { readonly generation: number; readonly id: Id };
  /** What is kept. */
  readonly kept: {
    /** Revision of the state that is kept. */
    readonly revision: number;
    /** When its last entry was written, in milliseconds since 1970. */
    readonly writtenAtMs: number;
    /** How many. */
    readonly nodes: number;
    /** How many. */
    readonly networks: number;
    /** How many. */
    readonly endpoints: number;
  };
  /** What is discarded. */
  readonly discarded: {
    /** Hostnames. */
    readonly managers: readonly string[];
    /** Number of endpoints on those managers. */
    readonly endpoints: number;
    /** How many. */
    readonly tokens: number;
    /** Their names; absent if there were none. */
    readonly operators?: readonly string[];
    /** Number of devices whose access has ended; absent if there were none. */
    readonly devices?: number;
    /** Names of the networks whose rules have named one of those managers; absent if there were none. */
    readonly rulesOf?: readonly string[];
  };
  /** Number of encrypted networks that get new keys. */
  readonly rekeyed: number;
  /** Names of the networks that are not encrypted in the kept state; absent if there are none. */
  readonly plainNetworks?: readonly string[];
  /** Hosts that were too old to refuse cleartext if one of those networks was encrypted later; absent if there are none. */
  readonly outdatedHosts?: readonly string[];
  /** Present if autolock is on. It stays on. */
  readonly hasAutolock?: true;
  /** Number of kept log entries that may never have been acknowledged to a client. */
  readonly uncommitted: number;
}
