import type { Id } from "../../../base/mod.ts";
import type { DesiredIpsec } from "../desired.ts";
import {
  type DesiredSlot,
  type DesiredSlots,
  NO_SLOTS,
  type SlotChange,
  updateInSteps,
} from "./desired_slots.ts";
import type { SlotPeer } from "./slot_peer.ts";

/** The desired state, and what the next rounds have to do because something has changed. */
export class PendingWork {
  /** Whether there may be something to remove. */
  isSweepDue = false;
  #slots = NO_SLOTS;
  /** By network, the peers to look at. */
  readonly #peers = new Map<Id, SlotChange>();
  /** Networks whose state in the kernel was changed by a different program. */
  readonly #repairs = new Set<Id>();

  /** The desired state by slots. */
  get slots(): DesiredSlots {
    return this.#slots;
  }

  /** Takes a desired state. @returns what has changed in it, by network */
  async take(
    desired: DesiredIpsec,
    pause: () => Promise<void>,
  ): Promise<ReadonlyMap<Id, SlotChange>> {
    const steps = updateInSteps(this.#slots, desired);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) await pause();
    const { slots, changes } = step.value;
    this.#slots = slots;
    for (const [id, change] of changes) {
      if (change === "all") this.isSweepDue = true;
      const before = this.#peers.get(id) ?? new Set<Id>();
      const isAll = before === "all" || change === "all";
      this.#peers.set(id, isAll ? "all" : new Set([...before, ...change]));
      if (!slots.byNetwork.has(id)) this.delete(id);
    }
    return changes;
  }

  /** Has the next round look at all peers of a network. */
  add(network: Id): void {
    this.#peers.set(network, "all");
  }

  /** The same, because a different program has changed the network's state in the kernel. */
  addRepair(network: Id): void {
    this.add(network);
    this.#repairs.add(network);
  }

  /** Has the next round look at all peers. @returns the networks that this host is on */
  addAll(): readonly Id[] {
    const live = [...this.#slots.byNetwork].filter(([, { network }]) => network !== null);
    for (const [id] of live) this.add(id);
    return live.map(([id]) => id);
  }

  /** The peers of a network to look at; null when nothing of it has changed. */
  peersOf({ networkId, peers }: DesiredSlot): readonly SlotPeer[] | null {
    const pending = this.#peers.get(networkId);
    if (pending === undefined) return null;
    return pending === "all" ? [...peers] : [...pending].flatMap((node) => peers.get(node) ?? []);
  }

  /** Why there is something to do for a network. */
  reasonOf(network: Id): "repair" | "desired" {
    return this.#repairs.has(network) ? "repair" : "desired";
  }

  /** Notes that all peers of a network are as they should be. */
  delete(network: Id): void {
    this.#peers.delete(network);
    this.#repairs.delete(network);
  }
}
