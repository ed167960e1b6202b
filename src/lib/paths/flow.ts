import type { UdpPlace } from "./datagram.ts";

/**
 * This host's end of a flow. Usually null: the carrier's port, at the address that the routes choose.
 *
 * - A string is a different address of this host. The other host has asked there, and its router lets in no other answer.
 * - A number is a spare port. The flow from the carrier's port has got no answer.
 */
export type FlowSource = string | number | null;

/** The two ends of datagrams, by which routers know them. */
export interface UdpFlow {
  /** The other host's end. */
  readonly place: UdpPlace;
  /** This host's end. */
  readonly source: FlowSource;
}

/**
 * Stands for the TCP connection between a host and a relay, wherever a place is named. No datagram of UDP comes from there,
 * and hosts of release 0.2.0 ignore it as a hint.
 */
export const TCP_FLOW: UdpFlow = { place: "0.0.0.0:0", source: null };

/** Whether the place is that of {@linkcode TCP_FLOW}. */
export function isTcp(flow: { readonly place: UdpPlace | null } | null | undefined): boolean {
  return flow?.place === TCP_FLOW.place;
}

/** Where a datagram goes, or came from: a flow, or the index of a relay. */
export type Leg = UdpFlow | number;

/** Whether both are the same flow, or the same relay. Null is neither. */
export function isSameLeg(one: Leg | null, other: Leg | null): boolean {
  if (one === null || other === null) return false;
  if (typeof one === "number" || typeof other === "number") return one === other;
  return one.place === other.place && one.source === other.source;
}

/** Null unless the flow has a spare port. */
export function sparePortOf(flow: Pick<UdpFlow, "source"> | null | undefined): number | null {
  return typeof flow?.source === "number" ? flow.source : null;
}
