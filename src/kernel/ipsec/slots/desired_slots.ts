import { equalBytes, equalNumbers, type Id } from "../../../base/mod.ts";
import { encodeParty, epochTag, keySalt } from "../../../lib/esp/mod.ts";
import type {
  DesiredEncryption,
  DesiredHost,
  DesiredIpsec,
  DesiredPeer,
  DesiredRetained,
  IpsecNetwork,
} from "../desired.ts";
import { addressKey } from "../picture.ts";
import { makePeer, type Self, type SlotPeer, TextReader } from "./slot_peer.ts";
import { SlotPeers } from "./slot_peers.ts";

/** The desired state of one slot: of a network of this host, or of one that it has left. */
export interface DesiredSlot {
  readonly networkId: Id;
  /** Null when this host has left the network; then its existing SAs stay. */
  readonly network: IpsecNetwork | null;
  readonly slot: number;
  readonly port: number;
  readonly self: Self;
  /** Newest first. */
  readonly epochs: readonly number[];
  /** Epochs by their tags in SPIs. */
  readonly tags: ReadonlyMap<number, number>;
  readonly peers: SlotPeers;
}

/** What has to be looked at again because of a newer desired state: all of a slot, or some peers. */
export type SlotChange = "all" | ReadonlySet<Id>;

/** The desired state of all slots. */
export interface DesiredSlots {
  readonly bySlot: ReadonlyMap<number, DesiredSlot>;
  readonly byNetwork: ReadonlyMap<Id, DesiredSlot>;
}

/** Nothing. */
export const NO_SLOTS: DesiredSlots = { bySlot: new Map(), byNetwork: new Map() };

/** The desired state now, and what has changed in it, by network. */
export interface SlotsUpdate {
  readonly slots: DesiredSlots;
  readonly changes: ReadonlyMap<Id, SlotChange>;
}

/** Maximum number of peers per step. */
const PEERS_PER_STEP = 64;

/**
 * Arranges a desired state by slots. Unchanged parts stay the same objects, so that only differences are
 * looked at again.
 */
export function updateSlots(before: DesiredSlots, desired: DesiredIpsec): SlotsUpdate {
  const steps = updateInSteps(before, desired);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** {@linkcode updateSlots} in steps of about 1 ms. */
export function* updateInSteps(
  before: DesiredSlots,
  desired: DesiredIpsec,
): Generator<void, SlotsUpdate> {
  const bySlot = new Map<number, DesiredSlot>();
  const byNetwork = new Map<Id, DesiredSlot>();
  const changes = new Map<Id, SlotChange>();
  const reader = new TextReader();
  const self = makeSelf(desired.host, reader);
  const add = (made: DesiredSlot, change: SlotChange | null) => {
    bySlot.set(made.slot, made);
    byNetwork.set(made.networkId, made);
    if (change !== null) changes.set(made.networkId, change);
  };
  for (const network of desired.networks) {
    if (network.encryption === null) continue;
    const old = before.byNetwork.get(network.id) ?? null;
    const { made, change } = yield* makeSlot(old, network, network.encryption, self, reader);
    add(made, change);
  }
  for (const retained of desired.retained) {
    const old = before.byNetwork.get(retained.id) ?? null;
    const made = makeRetained(retained, self, reader);
    add(made, old !== null && isSameRetained(old, made) ? null : "all");
  }
  for (const id of before.byNetwork.keys()) if (!byNetwork.has(id)) changes.set(id, "all");
  return { slots: { bySlot, byNetwork }, changes };
}

function makeSelf(host: DesiredHost, reader: TextReader): Self {
  const address = reader.address(host.vtepAddress);
  const { nodeId, bootPublicKey } = host;
  const party = bootPublicKey === null ? null : encodeParty({ id: nodeId, bootPublicKey });
  return { host, address, key: addressKey(address), party };
}

function* makeSlot(
  old: DesiredSlot | null,
  network: IpsecNetwork,
  { slot, epochs: liveEpochs, peers: desiredPeers }: DesiredEncryption,
  self: Self,
  reader: TextReader,
): Generator<void, { readonly made: DesiredSlot; readonly change: SlotChange | null }> {
  const epochs = liveEpochs.map(({ epoch }) => epoch);
  const draft = { networkId: network.id, network, slot, port: network.port, self, epochs };
  const ofHost = old !== null && isSameHost(old.self.host, self.host) ? old : null;
  const before = ofHost !== null && isSameButPeers(ofHost, draft) ? ofHost : null;
  const { clusterId, incarnation } = self.host;
  const of = { ...draft, salt: keySalt({ clusterId, incarnation, networkId: network.id }) };
  const peers: SlotPeer[] = [];
  const changed = new Set<Id>();
  let kept = 0;
  for (const [place, desired] of desiredPeers.entries()) {
    if (place % PEERS_PER_STEP === 0) yield;
    const known = ofHost?.peers.get(desired.nodeId) ?? null;
    const isSame = before !== null && known !== null && isSamePeer(known.desired, desired);
    const peer = isSame ? known : makePeer(of, desired, reader, known);
    peers.push(peer);
    if (!isSame) changed.add(desired.nodeId);
    if (known !== null && isSamePlace(known, peer)) kept++;
  }
  const same = changed.size === 0 && kept === before?.peers.size ? before.peers : null;
  const made = { ...draft, tags: tagsOf(epochs), peers: same ?? new SlotPeers(peers) };
  // SAs and policies may be left of a peer that is gone or has moved, or of an epoch that it has lent.
  if (before === null || kept < before.peers.size) return { made, change: "all" };
  if (changed.size === 0) return { made, change: null };
  // When two peers have the same address, the choice between them depends on both.
  return { made, change: made.peers.haveSharedAddress ? "all" : changed };
}

/** Written out, because each round compares all peers: with `isDeepStrictEqual`, 10,000 of them take 13 ms. */
function isSamePeer(left: DesiredPeer | null, right: DesiredPeer): boolean {
  if (left === null) return false;
  const receivesSame = left.receives === null || right.receives === null
    ? left.receives === right.receives
    : equalNumbers(left.receives, right.receives);
  return receivesSame && left.index === right.index && left.vtepAddress === right.vtepAddress &&
    left.bootKey === right.bootKey && left.state === right.state &&
    left.revision === right.revision && left.borrowed?.epoch === right.borrowed?.epoch &&
    (left.chachaEpochs === right.chachaEpochs ||
      equalNumbers(left.chachaEpochs ?? [], right.chachaEpochs ?? []));
}

function isSamePlace(left: SlotPeer, right: SlotPeer): boolean {
  return left.index === right.index && left.address.equals(right.address) &&
    left.desired?.borrowed?.epoch === right.desired?.borrowed?.epoch;
}

function makeRetained(retained: DesiredRetained, self: Self, reader: TextReader): DesiredSlot {
  const { id, slot, port, epochs } = retained;
  const peers = retained.peers.map(({ nodeId, index, vtepAddress }): SlotPeer => ({
    nodeId,
    index,
    address: reader.address(vtepAddress),
    desired: null,
    attached: false,
    sas: [],
  }));
  const tags = tagsOf(epochs);
  return {
    networkId: id,
    network: null,
    slot,
    port,
    self,
    epochs,
    tags,
    peers: new SlotPeers(peers),
  };
}

type Draft = Pick<DesiredSlot, "slot" | "port" | "epochs">;

function tagsOf(epochs: readonly number[]): ReadonlyMap<number, number> {
  return new Map(epochs.map((epoch) => [epochTag(epoch), epoch]));
}

function isSameButPeers(old: DesiredSlot, draft: Draft): boolean {
  return old.network !== null && old.slot === draft.slot && old.port === draft.port &&
    equalNumbers(old.epochs, draft.epochs);
}

function isSameRetained(old: DesiredSlot, made: DesiredSlot): boolean {
  return old.network === null && old.slot === made.slot && old.port === made.port &&
    isSameHost(old.self.host, made.self.host) && equalNumbers(old.epochs, made.epochs) &&
    old.peers.size === made.peers.size &&
    [...made.peers].every((peer) => {
      const known = old.peers.get(peer.nodeId);
      return known !== null && isSamePlace(known, peer);
    });
}

function isSameHost(left: DesiredHost, right: DesiredHost): boolean {
  return left.clusterId === right.clusterId && left.incarnation === right.incarnation &&
    left.nodeId === right.nodeId && left.index === right.index && left.side === right.side &&
    left.vtepAddress === right.vtepAddress && isSameKey(left.bootPublicKey, right.bootPublicKey);
}

function isSameKey(left: Uint8Array | null, right: Uint8Array | null): boolean {
  return left === right || (left !== null && right !== null && equalBytes(left, right));
}
