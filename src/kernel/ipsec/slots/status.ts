import type { Id } from "../../../base/mod.ts";
import {
  decodeSpi,
  epochTag,
  type Journal,
  MAX_REFUSED_SAS,
  MAX_WANTING_PEERS,
} from "../../../lib/esp/mod.ts";
import type { EncryptionStatus, RefusedSa, WornKey } from "../../../model/mod.ts";
import type { IpsecPicture } from "../picture.ts";
import { epochInUse, type KeyState, planSas, type SaPlan, type SaState } from "../plan_peer.ts";
import type { DesiredSlot } from "./desired_slots.ts";
import type { SlotPeer } from "./slot_peer.ts";

/** The state of a peer at the end of a round, for the report to the leader. */
export interface PeerStatus {
  readonly nodeId: Id;
  /** Of its last change. */
  readonly revision: number;
  /** The epoch that this host sends with to the peer. A borrowed one counts as the network's newest. */
  readonly sending: number | null;
  /** Epochs whose inbound SA cannot be made yet. */
  readonly missing: readonly number[];
  /** Epochs whose inbound SA was tried in vain. The next round tries again. */
  readonly refused: readonly number[];
  /** The newest epoch when its keys are no longer usable, so that a new epoch is needed; null otherwise. */
  readonly wantsAfter: number | null;
  /** Whether the SAs of both directions were deleted on this host. A peer can cause all other trouble of its pair. */
  readonly isFlushed: boolean;
  /** The state of the key for packets to the peer; null while nothing is wrong with it. */
  readonly wear: Pick<WornKey, "state" | "cause"> | null;
}

/** The state of a peer after its SAs and policies were handled. Pure. */
export function peerStatus(
  desired: DesiredSlot,
  peer: SlotPeer,
  picture: IpsecPicture,
  keys: KeyState,
): PeerStatus {
  const { nodeId, attached } = peer;
  const revision = peer.desired?.revision ?? 0;
  if (!attached) {
    const nothing = { sending: null, wantsAfter: null, isFlushed: false, wear: null };
    return { nodeId, revision, missing: [], refused: [], ...nothing };
  }
  const [newest = null] = desired.epochs;
  const sas = planSas(desired, peer, picture, keys);
  const inbound = (wanted: SaState) =>
    sas.filter(({ sa, state }) => sa.direction === "in" && !sa.isBorrowed && state === wanted).map((
      { sa },
    ) => sa.epoch);
  const isWorn = sas.some(({ sa, state, nearEnd }) =>
    sa.epoch === newest && (state === "closed" || nearEnd)
  );
  const sending = epochInUse(desired, peer, sas, picture);
  return {
    nodeId,
    revision,
    sending: sending === null ? null : Math.min(sending, newest ?? sending),
    isFlushed: isFlushed(sas),
    wear: outboundWear(sas, sending),
    // A peer without a known boot key sends nothing yet, so no inbound SA is missing.
    missing: peer.desired?.bootKey === null ? [] : inbound("waiting"),
    refused: inbound("coming"),
    wantsAfter: isWorn ? newest : null,
  };
}

function isFlushed(sas: readonly SaPlan[]): boolean {
  const lost = sas.filter(({ isLost }) => isLost).map(({ sa }) => sa);
  return lost.some((one) =>
    lost.some(({ epoch, direction }) => epoch === one.epoch && direction !== one.direction)
  );
}

function outboundWear(sas: readonly SaPlan[], sending: number | null): PeerStatus["wear"] {
  const outbound = sas.filter(({ sa }) => sa.direction === "out");
  if (sending !== null) {
    const isWorn = outbound.some(({ sa, nearEnd }) => sa.epoch === sending && nearEnd);
    return isWorn ? { state: "worn" } : null;
  }
  if (!outbound.some(({ state }) => state === "closed")) return null;
  if (isFlushed(sas)) return { state: "ended", cause: "flush" };
  return { state: "ended", cause: outbound.some(({ isLost }) => isLost) ? "limit" : "peer" };
}

/** The report to the leader about one network. Pure. */
export function encryptionStatus(
  desired: DesiredSlot,
  peers: Iterable<PeerStatus>,
  picture: IpsecPicture,
  journal: Journal,
): EncryptionStatus {
  const [newest] = desired.epochs;
  /** By live epoch, the revision up to which all inbound SAs are installed. */
  const reach = new Map(desired.epochs.map((epoch) => [epoch, Infinity]));
  let oldestSending: number | null = null;
  const wanting: PeerStatus[] = [];
  const except: RefusedSa[] = [];
  for (const peer of peers) {
    const { nodeId, sending, revision, missing, refused } = peer;
    if (sending !== null) oldestSending = Math.min(sending, oldestSending ?? sending);
    const fits = except.length + refused.length <= MAX_REFUSED_SAS;
    if (fits) except.push(...refused.map((epoch) => ({ nodeId, epoch })));
    for (const epoch of fits ? missing : [...missing, ...refused]) {
      reach.set(epoch, Math.min(revision - 1, reach.get(epoch) ?? 0));
    }
    if (peer.wantsAfter === newest) wanting.push(peer);
  }
  const best = Math.max(0, ...reach.values());
  const upTo = Math.min(desired.network?.encryption?.upTo ?? 0, best);
  const installed = new Set(retiredEpochs(desired, picture, journal));
  for (const [epoch, reached] of reach) if (reached >= upTo) installed.add(epoch);
  return {
    installed: [...installed].sort((a, b) => a - b),
    upTo,
    ...(except.length > 0 && { except }),
    oldestSending,
    wantsAfter: wanting.length > 0 ? newest ?? null : null,
    ...(wanting.length > 0 && !wanting.some(({ isFlushed }) => isFlushed) &&
      { wantsFor: wanting.slice(0, MAX_WANTING_PEERS).map(({ nodeId }) => nodeId) }),
  };
}

/** The report about a network that this host has left: the epochs that still have SAs. Pure. */
export function retainedStatus(
  desired: DesiredSlot,
  picture: IpsecPicture,
  journal: Journal,
): EncryptionStatus {
  const installed = new Set(retiredEpochs(desired, picture, journal));
  for (const { spi } of picture.sas(desired.slot).values()) {
    const epoch = desired.tags.get(decodeSpi(spi)?.tag ?? 0);
    if (epoch !== undefined) installed.add(epoch);
  }
  const sorted = [...installed].sort((a, b) => a - b);
  return { installed: sorted, upTo: 0, oldestSending: null, wantsAfter: null };
}

/** Retired epochs that still have SAs, because those could not be deleted. */
function retiredEpochs(desired: DesiredSlot, picture: IpsecPicture, journal: Journal): number[] {
  const epochs: number[] = [];
  if (!picture.hasOtherTags(desired.slot, desired.tags)) return epochs;
  for (const { spi, destination } of picture.sas(desired.slot).values()) {
    const tag = decodeSpi(spi)?.tag ?? 0;
    if (tag === 0 || desired.tags.has(tag)) continue;
    const recorded = journal.latest({ destination: `${destination}`, spi });
    if (!recorded?.isBorrowed) epochs.push(recorded?.epoch ?? lastWithTag(desired, tag));
  }
  return epochs;
}

function lastWithTag({ epochs: [newest = 1] }: DesiredSlot, tag: number): number {
  for (let epoch = newest; epoch > 0; epoch--) if (epochTag(epoch) === tag) return epoch;
  return tag;
}
