import { type Id, IpAddress, type MacText } from "../../base/mod.ts";
import { encodeSpi } from "../../lib/esp/mod.ts";
import { type Connection, getSa, NetlinkError, type Sa } from "../../lib/netlink/mod.ts";

/** A network to check, as a host on it sees it: its peers of this site, or those of all other sites. */
export interface NetworkToCheck {
  /** True: the probes take the detour of a switchover. */
  readonly byDetour?: boolean;
  /** Its id in the cluster's state. */
  readonly id: Id;
  /** The sandbox's namespace is named after it. */
  readonly name: string;
  /** The largest packet of a workload. */
  readonly mtuBytes: number;
  /** This node. */
  readonly self: { readonly nodeId: Id; readonly vtepAddress: string };
  /** Number of hosts on it, this one included. */
  readonly hosts: number;
  /** Nodes to check, without this one. */
  readonly peers: readonly PeerToCheck[];
  /** Null when it is not encrypted. */
  readonly encryption: EncryptionToCheck | null;
  /** As in the order of the check. */
  readonly countFrames?: number | undefined;
  /** As in the order of the check. */
  readonly sendsBurst?: true | undefined;
  /** As in the order of the check. */
  readonly maxWays?: number | undefined;
  /** Present when the peers are in other sites. Then all addresses are far ones. */
  readonly far?: {
    /** Sizes below the MTU, to try with a peer that answers only small frames. */
    readonly lesserBytes: readonly number[];
  };
}

/** Where the SAs of an encrypted network are. */
export interface EncryptionToCheck {
  /** 0 … 8191. */
  readonly slot: number;
  /** The live ones. */
  readonly epochs: readonly number[];
  /** Each node's index in SPIs, this node included. */
  readonly indexes: ReadonlyMap<Id, number>;
}

/** A different host on the network. */
export interface PeerToCheck {
  /** Which node. */
  readonly nodeId: Id;
  /** Its underlay address, or its far one. */
  readonly vtepAddress: string;
  /** MAC addresses of its endpoints, at least one. */
  readonly macs: readonly MacText[];
}

/** The counters of a pair's SAs. */
export interface SaCounts {
  /** By epoch. */
  readonly outPackets: ReadonlyMap<number, number>;
  readonly inEpochs: readonly number[];
  readonly inPackets: number;
  readonly integrityFailures: number;
  readonly replays: number;
}

/** For a host that has left the network meanwhile. */
const NOTHING_COUNTED: SaCounts = {
  outPackets: new Map(),
  inEpochs: [],
  inPackets: 0,
  integrityFailures: 0,
  replays: 0,
};

/** Reads this host's counters for its peers on one network. */
export class PairCounters {
  /** Null when the network is not encrypted. */
  readonly #xfrm: Connection | null;
  readonly #network: NetworkToCheck;

  /** The connection is to the namespace that has the SAs. */
  constructor(xfrm: Connection | null, network: NetworkToCheck) {
    this.#xfrm = xfrm;
    this.#network = network;
  }

  /** Null when the network is not encrypted. */
  count({ nodeId, vtepAddress }: PeerToCheck): SaCounts | null {
    const { self, encryption } = this.#network;
    const xfrm = this.#xfrm;
    const ownIndex = encryption?.indexes.get(self.nodeId);
    const peerIndex = encryption?.indexes.get(nodeId);
    if (xfrm === null || encryption === null) return null;
    if (ownIndex === undefined || peerIndex === undefined) return NOTHING_COUNTED;
    const { slot, epochs } = encryption;
    const own = IpAddress.parse(self.vtepAddress);
    const other = IpAddress.parse(vtepAddress);
    const outPackets = new Map<number, number>();
    const inEpochs: number[] = [];
    let [inPackets, integrityFailures, replays] = [0, 0, 0];
    for (const epoch of epochs) {
      const outSpi = encodeSpi({ epoch, slot, sender: ownIndex });
      const out = saOf(xfrm, { source: own, destination: other, spi: outSpi });
      if (out !== null) outPackets.set(epoch, Number(out.use.packets));
      const inSpi = encodeSpi({ epoch, slot, sender: peerIndex });
      const inbound = saOf(xfrm, { source: other, destination: own, spi: inSpi });
      if (inbound === null) continue;
      inEpochs.push(epoch);
      inPackets += Number(inbound.use.packets);
      integrityFailures += inbound.refused.integrity;
      replays += inbound.refused.replayed + inbound.refused.late;
    }
    return { outPackets, inEpochs, inPackets, integrityFailures, replays };
  }
}

function saOf(xfrm: Connection, id: Pick<Sa, "source" | "destination" | "spi">): Sa | null {
  try {
    const sa = xfrm.get(getSa(id));
    return sa.larval ? null : sa;
  } catch (error) {
    if (error instanceof NetlinkError && error.code === "ESRCH") return null;
    throw error;
  }
}
