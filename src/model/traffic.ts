import type { Id } from "../base/mod.ts";

/** How much a host exchanges with one peer on one encrypted network, as the host reports it. */
export interface PeerRate {
  /** Which network. */
  readonly networkId: Id;
  /** The peer. */
  readonly nodeId: Id;
  /** Both directions together, without ESP's own bytes; the mean of some seconds. */
  readonly bytesPerSecond: number;
}

/** How much two hosts exchange on one encrypted network. If both report it, the higher rate counts. */
export interface PairRate extends Omit<PeerRate, "nodeId"> {
  /** The two hosts, ordered. */
  readonly nodeIds: readonly [Id, Id];
}

/** How much a host exchanges with all its peers on one plain network, as the host reports it. */
export interface HostRate {
  /** Which network. */
  readonly networkId: Id;
  /** As the network's VXLAN device counts; the mean of some seconds. */
  readonly sentBytesPerSecond: number;
  /** The same for the other direction. */
  readonly receivedBytesPerSecond: number;
}

/** How much a plain network carries between hosts. The kernel does not count that by pair. */
export interface NetworkRate {
  /** Which network. */
  readonly networkId: Id;
  /** The hosts that send or receive, ordered. */
  readonly nodeIds: readonly Id[];
  /** The sum of what they send. If they report that they receive more, that counts. */
  readonly bytesPerSecond: number;
}
