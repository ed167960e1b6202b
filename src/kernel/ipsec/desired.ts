import type { Bytes, Id, SecretBytes } from "../../base/mod.ts";
import type { KeySide } from "../../lib/esp/mod.ts";

/** What this host should have of IPsec. */
export interface DesiredIpsec {
  /** This host. */
  readonly host: DesiredHost;
  /** Ordered by id. */
  readonly networks: readonly IpsecNetwork[];
  /** Ordered by id. */
  readonly retained: readonly DesiredRetained[];
}

/** The properties of a network that its encryption depends on. */
export interface IpsecNetwork {
  /** Its id in the cluster's state. */
  readonly id: Id;
  /** Names the sandbox's namespace. */
  readonly name: string;
  /** UDP port of the VXLAN device. */
  readonly port: number;
  /** How packets are encrypted: they leave the host in ESP only. Null: they leave in the clear. */
  readonly encryption: DesiredEncryption | null;
  /** An operator allows it on this host even if the kernel cannot guard it. */
  readonly mayBeUnguarded: boolean;
}

/** A peer: a host with which this one has, or may still have, SAs of a network. */
export interface DesiredPeer {
  /** Which node. */
  readonly nodeId: Id;
  /** Its part of SPIs. */
  readonly index: number;
  /** Its underlay address. */
  readonly vtepAddress: string;
  /**
   * Public half of its boot key, base64url. Null: it has none (yet), so there are no SAs with it. It stays
   * text because there are thousands, and each is used only once.
   */
  readonly bootKey: string | null;
  /** `left`: its SAs stay installed, and nothing is sent to it. */
  readonly state: "attached" | "left";
  /**
   * Epochs that it can receive from this host, by its own report since this host's last change. Null: not
   * known, because the leader is new and has no report from it yet.
   */
  readonly receives: readonly number[] | null;
  /** Revision of its last change. */
  readonly revision: number;
  /** An epoch for this peer alone, newer than those of the network. Reports never name it. */
  readonly borrowed?: DesiredEpoch;
  /** The epochs in which the pair uses ChaCha20-Poly1305, a borrowed one included. Absent: none. */
  readonly chachaEpochs?: readonly number[];
}

/** An epoch with its secret. */
export interface DesiredEpoch {
  /** 1 and above. */
  readonly epoch: number;
  /** 32 bytes. */
  readonly secret: SecretBytes;
}

/** How a network is encrypted. */
export interface DesiredEncryption {
  /** 0 … 8191. */
  readonly slot: number;
  /** Newest first. */
  readonly epochs: readonly DesiredEpoch[];
  /** Ordered by node. */
  readonly peers: readonly DesiredPeer[];
  /** The highest revision of any holder that this state includes. */
  readonly upTo: number;
}

/** An encrypted network that this host has left. Its SAs stay, and so do the policies that block its port. */
export interface DesiredRetained {
  /** Which network. */
  readonly id: Id;
  /** 0 … 8191. */
  readonly slot: number;
  /** UDP port. */
  readonly port: number;
  /** Newest first. */
  readonly epochs: readonly number[];
  /** Ordered by node. */
  readonly peers: readonly Pick<DesiredPeer, "nodeId" | "index" | "vtepAddress">[];
}

/** Facts of this host from which keys are derived, beside networks' secrets and boot keys. */
export interface DesiredHost {
  /** The cluster. */
  readonly clusterId: Id;
  /** Changes with each recovery and restore. */
  readonly incarnation: Id;
  /** This node. */
  readonly nodeId: Id;
  /** Its part of SPIs. */
  readonly index: number;
  /** Its underlay address. */
  readonly vtepAddress: string;
  /** Public half of its own boot key, as the managers have committed it, or null. */
  readonly bootPublicKey: Bytes | null;
  /** `far`: its address and those of its peers are far addresses. By default `near`. */
  readonly side?: KeySide;
}
