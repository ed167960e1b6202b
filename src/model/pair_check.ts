import type { Id } from "../base/mod.ts";
import type { ReportedRefusal } from "./protocol.ts";
import type { PeerPath } from "./sites.ts";

/** A frame of 64 bytes, or one as large as the network's MTU allows. */
export type ProbeSize = "small" | "full";

/** How many of the frames of one size came through. Each took a different path to the same host. */
export type Share = "all" | "some" | "none";

/** The leader's order for a check, on the node stream. */
export interface CheckOrder {
  /** Which network. */
  readonly networkId: Id;
  /** Names this check: 128 random bits. */
  readonly checkId: Id;
  /** Of the pairs within a site, only those with one of these nodes; null: all of them. */
  readonly nodeIds: readonly Id[] | null;
  /** The hosts of other sites that the receiver checks. Absent: none. */
  readonly farPeers?: readonly Id[];
  /** Number of frames that each host sends once to each peer. Absent: the report has no `loss` and no `strayInterface`. */
  readonly countFrames?: number;
  /** Present when each host also sends a GSO burst to each peer. */
  readonly sendsBurst?: true;
  /** Maximum number of ways to try to each peer. Absent: the host's own limit, which hosts below format level 13 always use. */
  readonly maxWays?: number;
}

/** What has become of the small frames that were sent only once. */
export interface FrameLoss {
  /** Their number. */
  readonly sent: number;
  /** Those that have not arrived. */
  readonly lost: number;
}

/** The path that the frames to a host of a different site took. */
export type CheckedPath = Pick<PeerPath, "way" | "relayId" | "roundTripMs" | "isByTcp">;

/** What only a check between two sites finds. */
export interface CheckedFar {
  /** The path at the end of the check. */
  readonly path: CheckedPath;
  /** If frames of full size got no answer: the highest `siteMtuBytes` whose frames got one. Otherwise, or if none did, null. */
  readonly fittingMtuBytes: number | null;
}

/** What IPsec has counted between two hosts while they probed each other, packets of workloads too. */
export interface CheckedEsp {
  /** Packets that went out in ESP to the other end. */
  readonly outPackets: number;
  /** Packets that came in ESP from it, intact. */
  readonly inPackets: number;
  /** Packets that came in ESP from it, but were made with a different key, or changed on the way. */
  readonly integrityFailures: number;
  /** Packets that came in ESP from it again, or too late to tell. */
  readonly replays: number;
  /** Epochs with which packets went out; empty: there were no packets. */
  readonly outEpochs: readonly number[];
  /** Epochs of which there is an SA to receive with. */
  readonly inEpochs: readonly number[];
}

/** What one end of a pair has seen of the other while they probed each other. */
export interface CheckedPeer {
  /** The other end. */
  readonly nodeId: Id;
  /** Frames of the other end that came here. */
  readonly heard: Readonly<Record<ProbeSize, Share>>;
  /** Own frames that the other end has answered: it sent back bytes that cannot be guessed. */
  readonly answered: Readonly<Record<ProbeSize, Share>>;
  /** Whether the kernel here has sent the frames; false: a firewall or a missing route stopped them. */
  readonly hasSent: boolean;
  /**
   * Whether packets from it are refused here: they arrive at the interface with this host's address, but a
   * strict `rp_filter` expects them at the interface of the route to the peer.
   */
  readonly refusesSource: boolean;
  /** MTU of the route to it; null: there is no route. */
  readonly routeMtuBytes: number | null;
  /** Whether that was learned from an ICMP message, which can be forged. */
  readonly mtuLearned: boolean;
  /** Null: the frames are not encrypted. */
  readonly esp: CheckedEsp | null;
  /** Absent: it is in this host's site. If present, the fields about the route say nothing. */
  readonly far?: CheckedFar;
  /** Of its counted frames. Absent: all have come, or none. */
  readonly loss?: FrameLoss;
  /** Present when the check has GSO bursts, and that of the other end has not come. */
  readonly missesBurst?: true;
  /** The interface of the route to it, if a different one has this host's address. */
  readonly strayInterface?: string;
}

/** `POST /v1/self/check`: what a node has found. */
export interface CheckReport {
  /** Version of the format. */
  readonly v: 1;
  /** As in the order. */
  readonly networkId: Id;
  /** As in the order. */
  readonly checkId: Id;
  /** Why nothing could be checked here; null: it could. */
  readonly problem: string | null;
  /** The MTU that a route needs, so that full packets of the network pass. */
  readonly neededMtuBytes: number;
  /** What IPsec and the guard have refused meanwhile. */
  readonly refused: readonly ReportedRefusal[];
  /** Every peer that was to be checked. */
  readonly peers: readonly CheckedPeer[];
  /** How long the check of other sites went on after that of the own site had ended. Absent: there was none. */
  readonly farExtraMs?: number;
}

/** Why a probe did not come through. */
export type ProbeOutcome = "ok" | "route" | "firewall" | "mtu" | "esp" | "key" | "not-checked";

/** The result of the probes of one size in one direction. */
export interface ProbeVerdict {
  /** `not-checked`: a host could not take part. */
  readonly outcome: ProbeOutcome;
  /** Why, and what to do about it; null when all is well. */
  readonly reason: string | null;
  /** A command for a manager that ends the fault. Absent: none is known. */
  readonly command?: string;
}

/** A fault between a host and one of its peers. */
export interface PeerFault {
  /** Its cause. */
  readonly outcome: ProbeOutcome;
  /** Names the network and both hosts, and says what to do; one line. */
  readonly text: string;
  /** A command for a manager that ends the fault. Absent: none is known. */
  readonly command?: string;
}

/** The result of the probes from one host to a different one. */
export interface DirectionVerdict {
  /** The sender. */
  readonly from: Id;
  /** The receiver. */
  readonly to: Id;
  /** For frames of 64 bytes, on several paths. */
  readonly small: ProbeVerdict;
  /** For frames as large as the network's MTU allows. */
  readonly full: ProbeVerdict;
  /** How the sender reaches the receiver. Absent: they are in one site, or the sender took no part. */
  readonly path?: CheckedPath;
  /** Present if the hosts have counted, and a part of the frames was lost. */
  readonly loss?: FrameLoss;
}

/**
 * Why pairs of hosts are checked: a person asked for it; a host is new on the network; a route, a policy or
 * the agent has changed on a host; a fault was found before; or it is their turn.
 */
export type CheckCause = "asked" | "new-pair" | "changed" | "fault" | "turn";

/** A check of a network, running or finished. */
export interface NetworkCheck {
  /** As in the order. */
  readonly checkId: Id;
  /** Which network. */
  readonly networkId: Id;
  /** Why. */
  readonly cause: CheckCause;
  /** Leader's clock. */
  readonly startedAtMs: number;
  /** Null: it is still running. */
  readonly finishedAtMs: number | null;
  /** Directions that were to be checked, two for each pair. */
  readonly directions: number;
  /** Those in which both sizes came through. */
  readonly passed: number;
  /** Those with a fault first; at most 1,000. */
  readonly verdicts: readonly DirectionVerdict[];
}
