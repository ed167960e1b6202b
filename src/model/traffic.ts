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
