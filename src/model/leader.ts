import type { Id, Principal } from "../base/mod.ts";
import type { ClockSkew, Outcome } from "./cluster.ts";
import type { Command, CommandBodies } from "./command.ts";
import type { Fault } from "./fault.ts";
import type { MemberEpochs, ReportedIpsec, UnguardedNetworks } from "./protocol.ts";
import type { Line } from "./sites.ts";

/** The caller that requests a change, and the id by which a retry is recognized. */
export interface RequestOrigin {
  /** The caller. */
  readonly principal: Principal;
  /** The login name that the calling host gives for its root. It is for events, and gives no rights. */
  readonly user?: string;
  /** The client's `Idempotency-Key`, or an id that a forwarding node or the leader has drawn. */
  readonly requestId: string;
  /** Steady time at which a drawn id was made; null for the client's own key. */
  readonly from: number | null;
  /** Digest of method, path and body as the client sent them. */
  readonly bodyHash: string;
  /** The answer that the request has got already. With it, nothing is written. */
  readonly answered?: Outcome;
}

/** A request to execute a command. Its ids are drawn, and its names resolved. */
export interface WriteRequest extends RequestOrigin {
  /** The command. */
  readonly command: Command;
}

/** A request for a join token. */
export interface TokenWriteRequest extends RequestOrigin {
  /** The command without the secret, which the leader draws. */
  readonly token: Omit<CommandBodies["token.create"], "secretHash">;
}

/** A request for a network. */
export interface NetworkWriteRequest extends RequestOrigin {
  /** The command without the first secret, which the leader draws. */
  readonly network: Omit<CommandBodies["network.create"], "encryption"> & {
    /** Absent when the network is not encrypted. */
    readonly encryption?: { readonly rotationIntervalMs?: number };
  };
}

/** A request for a new key of a network. */
export interface RotateRequest extends RequestOrigin {
  /** The network. */
  readonly networkId: Id;
}

/** Result of a request for a join token, or for an operator with its login token. */
export interface TokenOutcome {
  /** Outcome of `token.create` or `operator.create`. */
  readonly outcome: Outcome;
  /**
   * The token. Null when no token was made, or when this request is a retry: then the text is no longer known,
   * because only the hash of the secret is kept.
   */
  readonly text: string | null;
}

/** The whole state, sealed. */
export interface Backup {
  /** The key that opens it: `AGTBAK-1-…`. */
  readonly key: string;
  /** Content of the backup file, in parts: it may have tens of megabytes. */
  readonly file: readonly Uint8Array[];
  /** Its cluster. */
  readonly clusterId: Id;
  /** Revision of the state in it. */
  readonly revision: number;
  /** State time, ms, of the last entry in it. */
  readonly writtenAtMs: number;
}

/** A principal that is, or was, a member. */
export type NodePrincipal = Extract<Principal, { readonly kind: "node" | "recovering" }>;

/** What the leader knows of the managers. */
export interface Quorum {
  /** The leader's term. */
  readonly term: number;
  /** The leader. */
  readonly leaderId: Id;
  /** Index up to which entries are committed. */
  readonly commitIndex: number;
  /** How many of the reachable managers may fail without losing the quorum. */
  readonly mayLose: number;
  /** The other managers. A manager in the state may still be missing here. */
  readonly members: readonly {
    readonly id: Id;
    readonly voter: boolean;
    readonly isHeard: boolean;
    readonly silentMs: number | null;
    readonly lag: number;
  }[];
}

/** A node that holds keys of a network. */
export interface MemberReport extends MemberEpochs {
  /** `left`: it no longer has an endpoint on the network. */
  readonly state: "attached" | "left";
  /** Whether the node currently reports. */
  readonly alive: boolean;
}

/** What the leader knows of a node from its reports. */
export interface Liveness extends ClockSkew {
  /** Whether the node reports, and its stream is open. */
  readonly alive: boolean;
  /** What keeps the leader from removing this ephemeral node. */
  readonly removalBlockedBy?: "routes" | "outage" | "answering" | "group";
  /** By the leader's clock; null when it was not seen since this leader was elected. */
  readonly lastSeenAtMs: number | null;
  /** The faults in its last report, and those that the leader has found with it. */
  readonly hostFaults: readonly Fault[];
  /** Absent: the node is not alive, or has not measured it. */
  readonly line?: Line;
  /** Packets that its IPsec has carried and refused. */
  readonly ipsec: ReportedIpsec | null;
  /** Networks that are on the node although its kernel cannot guard them. */
  readonly unguarded: readonly UnguardedNetworks[];
  /** Endpoints of the node that are attached to a workload. */
  readonly attached: ReadonlySet<Id>;
}

/** For how long a leader has heard a node, or not. */
export interface NodeContact {
  /** Since its last report. A leader counts at most from its own election. */
  readonly silentForMs: number;
  /** Since it came back from a silence; 0 while it is silent, `Infinity` if it never was. */
  readonly heardForMs: number;
}
