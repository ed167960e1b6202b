/**
 * How much an SA may carry.
 *
 * GCM's nonce is the sequence number of 64 bits. With the modules `esp4_offload` and `esp6_offload`, the kernel gives packet
 * 2³² − 1 the nonce of packet 2³³ − 1 (`esp_xmit`). So no key may reach the second of the two.
 *
 * Without offload, `esp_output` takes the nonce from both halves of the number, and none repeats. An SA has offload only if the
 * module was there when the SA was made. Only such an SA gets hard limits, because they end a pair whose agent is stopped.
 * `planLimits` of `plan_peer.ts` tells the two apart.
 *
 * The kernel has no limit for sequence numbers, only for packets and bytes (`xfrm_state_check_expire`). With those modules a
 * GSO burst would count as one packet, and take a number for each segment. `../bursts/burst_part.ts` keeps bursts away from such
 * SAs. So each packet takes one number, and the limit of packets ends an SA at 3 × 2³⁰, before the low half wraps.
 *
 * Two more things end an SA that has got bursts anyway, under an earlier release or after a change by hand:
 *
 * 1. The limit of bytes: segments of 512 bytes or more take at most 2³² further numbers.
 * 2. The agent, at the same sequence number as the limit of packets.
 *
 * Without ESN the kernel would stop at 2³² by itself. But ESN is part of each packet's ICV, so both ends would have to change together.
 */
import { type Sa, SEQUENCE_STEP } from "../../lib/netlink/mod.ts";

/** Maximum traffic under one key before a new one is asked for. */
export const SOFT_LIMITS = { softPackets: 2n * SEQUENCE_STEP, softBytes: 1n << 40n } as const;

/** The limits of an SA. An inbound one has only soft limits: its end would not stop the sender. */
export interface SaLimits {
  readonly softPackets: bigint;
  readonly softBytes: bigint;
  readonly hardPackets?: bigint;
  readonly hardBytes?: bigint;
}

/** Maximum traffic that a host sends under one key with offload. */
export const HARD_LIMITS: Required<SaLimits> = {
  ...SOFT_LIMITS,
  hardPackets: 3n * SEQUENCE_STEP,
  hardBytes: 1n << 41n,
};

/** How far an SA is from its limits. */
export interface Wear {
  /** It has reached a soft limit, and needs a new key. */
  readonly nearEnd: boolean;
  /** Its sequence number has reached the hard limit of packets, but the kernel's count has not. It must be deleted. */
  readonly pastEnd: boolean;
  /** The limits that it has. `earlier`: those of a release before 0.5.0, which did not look for offload. */
  readonly limits: "soft" | "hard" | "earlier";
  /** The limits to give it if it needs hard ones. */
  readonly hardLimits: SaLimits;
}

/** The wear of an SA that was just installed. */
export const UNWORN: Wear = {
  nearEnd: false,
  pastEnd: false,
  limits: "soft",
  hardLimits: HARD_LIMITS,
};

/** Judges an SA by its counters, so also after a notification that no agent has heard. Pure. */
export function wearOf({ use, replay, lifetimes }: Pick<Sa, "use" | "replay" | "lifetimes">): Wear {
  const { softPackets, softBytes } = SOFT_LIMITS;
  const sent = replay?.outbound ?? 0n;
  const packets = larger(sent, use.packets);
  const nearEnd = packets >= softPackets || use.bytes >= softBytes;
  const hardLimits = nearEnd ? limitsAfter(packets, use.bytes) : HARD_LIMITS;
  if (lifetimes.hardPackets !== null) {
    return { nearEnd, pastEnd: sent >= lifetimes.hardPackets, limits: "hard", hardLimits };
  }
  const limits = lifetimes.softPackets === softPackets ? "soft" : "earlier";
  return { nearEnd, pastEnd: false, limits, hardLimits };
}

/** An SA without hard limits may be past them. It gets the usual room for the change to the next epoch. */
function limitsAfter(packets: bigint, bytes: bigint): SaLimits {
  const { softPackets, softBytes, hardPackets, hardBytes } = HARD_LIMITS;
  return {
    ...SOFT_LIMITS,
    hardPackets: hardPackets + larger(0n, packets - softPackets),
    hardBytes: hardBytes + larger(0n, bytes - softBytes),
  };
}

function larger(one: bigint, other: bigint): bigint {
  return one > other ? one : other;
}
