import { assert, type Id, present } from "../../../base/mod.ts";
import { SLOTS } from "../../../lib/esp/mod.ts";
import type { NetworkKeys, WaitingNumber } from "../../../model/mod.ts";
import { RoundRobin } from "../networks/round_robin.ts";
import { changedHolders, holderOf } from "./holders.ts";
import { LoanTables } from "./loan_tables.ts";

const INDEXES = 65535;

/** A slot or an index that is in use. */
export type UsedNumber = Pick<WaitingNumber, "kind" | "number">;

/**
 * Data of encrypted networks that is kept apart from the objects that people see: secrets, which no outcome
 * and no answer may contain, and the numbers in SPIs.
 */
export class KeyTables {
  readonly slots: RoundRobin = new RoundRobin(0, SLOTS - 1, SLOTS);
  readonly indexes: RoundRobin = new RoundRobin(1, INDEXES, INDEXES);
  readonly loans: LoanTables = new LoanTables();
  readonly #secrets = new Map<Id, ReadonlyMap<number, string>>();
  /** Slots and indexes that are no longer in use, but may still be in SAs. */
  readonly #waiting = new Map<string, WaitingNumber>();
  readonly #waitingFor = new Map<Id, Set<string>>();
  /** Networks of which a node is a holder, or was one and may have SAs. */
  readonly #held = new Map<Id, Set<Id>>();

  /** Secrets of all networks and of the transit keys, by epoch. */
  get secrets(): ReadonlyMap<Id, ReadonlyMap<number, string>> {
    return this.#secrets;
  }

  /** Secrets of the live epochs. */
  secretsOf(networkId: Id): ReadonlyMap<number, string> {
    return present(this.#secrets.get(networkId), "The secrets of an encrypted network");
  }

  setSecrets(networkId: Id, secrets: ReadonlyMap<number, string>): void {
    this.#secrets.set(networkId, secrets);
    this.loans.advance(networkId, Math.max(...secrets.keys()));
  }

  forgetSecrets(networkId: Id): void {
    this.#secrets.delete(networkId);
    this.loans.forget(networkId);
  }

  /** Networks of which a node is a holder, or was one and may have SAs. */
  heldBy(nodeId: Id): Iterable<Id> {
    return this.#held.get(nodeId) ?? [];
  }

  /** The keys of a network have changed; null: it does not exist, or is plain. */
  replace(networkId: Id, before: NetworkKeys | null, after: NetworkKeys | null): void {
    if (before === after) return;
    for (const nodeId of [...changedHolders(before, after), ...before?.formerHolders ?? []]) {
      if (after !== null && holderOf(after, nodeId) !== null) {
        add(this.#held, nodeId, networkId);
        continue;
      }
      const held = this.#held.get(nodeId);
      held?.delete(networkId);
      if (held?.size === 0) this.#held.delete(nodeId);
    }
    for (const nodeId of after?.formerHolders ?? []) add(this.#held, nodeId, networkId);
    if (after === null) this.forgetSecrets(networkId);
  }

  /** Releases a number. It is free at once when no node can have SAs of it. */
  release(used: UsedNumber, revision: number, nodes: Iterable<Id>): void {
    const waitedFor = [...new Set(nodes)].sort();
    if (waitedFor.length === 0) this.#free(used);
    else this.wait({ ...used, revision, nodes: waitedFor });
  }

  /** Adds a number that waits. */
  wait(waiting: WaitingNumber): void {
    const key = keyOf(waiting);
    assert(!this.#waiting.has(key), "a number waits once");
    this.#waiting.set(key, waiting);
    for (const nodeId of waiting.nodes) add(this.#waitingFor, nodeId, key);
  }

  /** All numbers that wait, oldest first. */
  get waiting(): Iterable<WaitingNumber> {
    return this.#waiting.values();
  }

  /** Numbers that wait for this node, and perhaps for others. */
  waitingFor(nodeId: Id): WaitingNumber[] {
    return [...this.#waitingFor.get(nodeId) ?? []].map((key) =>
      present(this.#waiting.get(key), "What waits for a node")
    );
  }

  /** The number's entry, if it waits. */
  find(used: UsedNumber): WaitingNumber | undefined {
    return this.#waiting.get(keyOf(used));
  }

  /** No node has SAs of this number any longer: it is free. */
  endWait(waiting: WaitingNumber): void {
    const key = keyOf(waiting);
    this.#waiting.delete(key);
    for (const nodeId of waiting.nodes) {
      const keys = this.#waitingFor.get(nodeId);
      keys?.delete(key);
      if (keys?.size === 0) this.#waitingFor.delete(nodeId);
    }
    this.#free(waiting);
  }

  /** The node is no longer a member: no number waits for it. */
  stopWaitingFor(nodeId: Id): void {
    for (const waiting of this.waitingFor(nodeId)) {
      const nodes = waiting.nodes.filter((id) => id !== nodeId);
      if (nodes.length === 0) this.endWait(waiting);
      else this.#waiting.set(keyOf(waiting), { ...waiting, nodes });
    }
    this.#waitingFor.delete(nodeId);
  }

  /** Revision of the last removal of a network or node of which this node may have SAs, or 0. */
  goneUpTo(nodeId: Id): number {
    let last = 0;
    for (const { revision } of this.waitingFor(nodeId)) last = Math.max(last, revision);
    return last;
  }

  #free({ kind, number }: UsedNumber): void {
    (kind === "slot" ? this.slots : this.indexes).release(number);
  }
}

function keyOf({ kind, number }: UsedNumber): string {
  return `${kind} ${number}`;
}

function add<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  const set = sets.get(key);
  if (set === undefined) sets.set(key, new Set([value]));
  else set.add(value);
}
