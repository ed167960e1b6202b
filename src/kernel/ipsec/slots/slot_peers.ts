import type { Id } from "../../../base/mod.ts";
import { type AddressKey, addressKey } from "../picture.ts";
import type { SlotPeer } from "./slot_peer.ts";

/** The peers of a slot, by node, by index and by address. */
export class SlotPeers {
  readonly #byNode = new Map<Id, SlotPeer>();
  readonly #byIndex = new Map<number, SlotPeer>();
  /** When two peers have the same address (a host that has joined anew), the attached one. */
  readonly #byAddress = new Map<AddressKey, SlotPeer>();

  constructor(peers: Iterable<SlotPeer>) {
    for (const peer of peers) {
      this.#byNode.set(peer.nodeId, peer);
      this.#byIndex.set(peer.index, peer);
      const key = addressKey(peer.address);
      const other = this.#byAddress.get(key);
      if (other === undefined || rank(peer) > rank(other)) this.#byAddress.set(key, peer);
    }
  }

  get size(): number {
    return this.#byNode.size;
  }

  get(nodeId: Id): SlotPeer | null {
    return this.#byNode.get(nodeId) ?? null;
  }

  /** Whether there are two peers with the same address. */
  get haveSharedAddress(): boolean {
    return this.#byAddress.size < this.#byNode.size;
  }

  [Symbol.iterator](): Iterator<SlotPeer> {
    return this.#byNode.values();
  }

  withIndex(index: number): SlotPeer | null {
    return this.#byIndex.get(index) ?? null;
  }

  /** The peer that packets to this address go to; null when there is none. */
  at(address: AddressKey): SlotPeer | null {
    return this.#byAddress.get(address) ?? null;
  }
}

function rank({ attached, desired }: SlotPeer): number {
  return (attached ? 2 ** 52 : 0) + (desired?.revision ?? 0);
}
