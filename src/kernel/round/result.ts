import type { Id } from "../../base/mod.ts";
import type { EncryptionStatus, KnownFault, UnguardedNetworks, WornKey } from "../../model/mod.ts";
import type { Desired } from "./desired.ts";

/** Why the kernel does not have something that it should have. It is retried automatically. */
export interface Problem {
  /** Null for the remains of a network that is no longer known. */
  readonly networkId: Id | null;
  /** Null when it concerns the whole network. */
  readonly endpointId: Id | null;
  /** One sentence for a person, with the kernel's own words. */
  readonly message: string;
}

/** The result of applying the newest desired state. */
export interface ReconcileResult {
  /** The very object that `setDesired` was given; null before the first. */
  readonly desired: Desired | null;
  /** Empty when the kernel has everything except the endpoints that wait or are gone. */
  readonly problems: readonly Problem[];
  /** Endpoints that are in their workload now. */
  readonly attached: readonly Id[];
  /** Endpoints whose path stands for no namespace yet; they are attached when it does. */
  readonly waiting: readonly Id[];
  /** By network. Networks that this host has left are included as long as they have SAs. */
  readonly encryption: ReadonlyMap<Id, EncryptionStatus>;
  /** The keys that have to be replaced. */
  readonly wornKeys: readonly WornKey[];
  /** Networks that are on this host although its kernel cannot guard them. */
  readonly unguarded: readonly UnguardedNetworks[];
  /** What the parts have found wrong, beside the problems. */
  readonly faults: readonly KnownFault[];
  /** `ok`, or why this host cannot have published ports and a way out, and what to do; null before the first look. */
  readonly gateway: string | null;
  /** Endpoints whose workload has ended: its process, or the namespace they were attached to. */
  readonly gone: readonly Id[];
}

/** Figures for status and metrics. */
export interface ReconcilerStats {
  /** Rounds of look, plan, apply. */
  readonly rounds: number;
  /** How long the newest round took, including the time that other tasks had in between. */
  readonly lastRoundMs: number;
  /** The newest round that read everything again and found nothing to do; null before the first. */
  readonly lastNoopMs: number | null;
  /** Operations that undid changes by other programs. */
  readonly repairs: number;
  /** The longest time for which this held the thread. */
  readonly longestSliceMs: number;
  /** How late the newest timer was, which is how long any task in this process had to wait. */
  readonly eventLoopDelayMs: number;
}

/** The frames of one peer on one network that the check of senders has refused. */
export interface RefusedFrames {
  readonly networkName: string;
  /** Its hostname, or else its underlay address. */
  readonly peer: string;
  readonly frames: number;
}
