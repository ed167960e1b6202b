import type { Id } from "../../base/mod.ts";
import type { UdpPlace } from "./datagram.ts";
import type { FlowSource } from "./flow.ts";
import type { PairKey } from "./session.ts";

/** A host with which this one exchanges datagrams. */
export interface PathHost {
  /** Its node. */
  readonly nodeId: Id;
  /** Its node index. */
  readonly index: number;
  /** Whether it is a relay. */
  readonly isRelay: boolean;
  /** Whether it is in a different site, and has packets to exchange with this host. */
  readonly isPeer: boolean;
  /** Where it may be, as far as the cluster knows. */
  readonly places: readonly UdpPlace[];
  /** Null while one of the two has no boot key. */
  readonly key: PairKey | null;
}

/** This host, and those that it may talk to. */
export interface PathMembers {
  /** Whether this host is a relay. */
  readonly isRelay: boolean;
  /** Its peers and the relays. For a relay, all hosts. */
  readonly hosts: readonly PathHost[];
}

/** What the carrier needs to reach one host. */
export interface CarrierEntry {
  /** Where frames for the host's own MAC address go. Null: no place has answered yet. It may stand for TCP: see `isTcp`. */
  readonly place: UdpPlace | null;
  /** From where these frames leave. */
  readonly source: FlowSource;
  /** Index of the host that gets the packets for it: its own, or a relay's. Null: no way has answered yet. */
  readonly hop: number | null;
}
