import {
  decideSa,
  encodeSpi,
  epochsWithPeer,
  type Journal,
  outboundEpoch,
} from "../../lib/esp/mod.ts";
import type { OutboundLimits } from "./limits.ts";
import type { IpsecOperation, PeerPolicy } from "./operation.ts";
import type { DesiredSa, SaPlace } from "./slots/desired_sa.ts";
import { addressKey, type IpsecPicture, peerKey, saKey } from "./picture.ts";
import type { DesiredSlot } from "./slots/desired_slots.ts";
import type { SlotPeer } from "./slots/slot_peer.ts";

/** What decides whether an SA may be installed. */
export interface KeyState {
  readonly journal: Journal;
  /** There is a boot key, and it is the one that the managers have committed. */
  readonly mayInstall: boolean;
  /**
   * Contexts that this process has recorded, and whose SAs the kernel then explicitly refused. So their keys
   * were not used.
   */
  readonly refused: ReadonlySet<string>;
}

/**
 * The state of an SA:
 * - `usable`: it is installed, and made as it should be;
 * - `coming`: it is made in this round;
 * - `waiting`: it cannot be made yet;
 * - `closed`: it is not usable, and must not be made again.
 */
export type SaState = "usable" | "coming" | "waiting" | "closed";

/** What to do about one SA, and its state after that. */
export interface SaPlan {
  readonly sa: DesiredSa;
  readonly state: SaState;
  /** The SA that is in its place and has to be deleted first. */
  readonly deletes: SaPlace | null;
  readonly make: "add" | "fill" | null;
  /** It has reached a soft limit, and needs a new key. */
  readonly nearEnd: boolean;
  /** The limits to give it, because it sends and has none. */
  readonly limits: OutboundLimits | null;
}

/** Judges the SAs of one peer, newest epoch first. Pure. */
export function planSas(
  desired: DesiredSlot,
  peer: SlotPeer,
  picture: IpsecPicture,
  keys: KeyState,
): readonly SaPlan[] {
  return peer.sas.map((sa) => planSa(desired, peer, sa, picture, keys));
}

function planSa(
  desired: DesiredSlot,
  peer: SlotPeer,
  sa: DesiredSa,
  picture: IpsecPicture,
  keys: KeyState,
): SaPlan {
  const found = picture.sas(sa.slot).get(saKey(sa)) ?? null;
  const plan = (state: SaState, changes: Partial<SaPlan> = {}): SaPlan => ({
    sa,
    state,
    deletes: null,
    make: null,
    limits: null,
    nearEnd: found?.nearEnd === true,
    ...changes,
  });
  const { installation } = sa;
  // Two peers at one address would have the same outbound SA, so only one of them gets it.
  const shadowed = sa.direction === "out" && !ownsAddress(desired, peer);
  if (installation === null || shadowed) return plan("waiting");
  const kernel = found === null ? "absent" : found.larval ? "larval" : "present";
  const decision = decideSa(kernel, installation, keys.journal);
  const may = keys.mayInstall && peer.attached;
  switch (decision) {
    case "adopt": {
      // The SA in this place is not as we make it: a different program has replaced it.
      const right = found?.port === desired.port && found.source.equals(sa.source);
      if (!right || found.pastEnd) return plan("closed", { deletes: found });
      return plan("usable", { limits: sa.direction === "out" ? found.missingLimits : null });
    }
    case "install":
      return may ? plan("coming", { make: "add" }) : plan("waiting");
    case "fill":
      return may ? plan("coming", { make: "fill" }) : plan("waiting");
    case "replace":
      return may ? plan("coming", { deletes: found, make: "add" }) : plan("waiting");
    case "closed": {
      if (!keys.refused.has(installation.context) || kernel === "present") return plan("closed");
      if (!may) return plan("waiting");
      return plan("coming", { make: kernel === "larval" ? "fill" : "add" });
    }
  }
}

/** Whether the peer owns its address. Two peers can have the same one when a host has joined anew. */
function ownsAddress(desired: DesiredSlot, peer: SlotPeer): boolean {
  return desired.peers.at(addressKey(peer.address)) === peer;
}

/**
 * Operations that delete a peer's policies before its SAs are touched: those that are wrong, and those that
 * lead to a wrong or missing SA. Pure.
 */
export function planClosing(
  desired: DesiredSlot,
  peer: SlotPeer,
  sas: readonly SaPlan[],
  picture: IpsecPicture,
): readonly IpsecOperation[] {
  const operations: IpsecOperation[] = [];
  const usable = sas.filter(({ state }) => state === "usable");
  const receives = sas.some(({ sa, state }) =>
    sa.direction === "in" && (state === "usable" || state === "coming")
  );
  if (!ownsAddress(desired, peer)) return [];
  for (const direction of ["out", "in"] as const) {
    const policy = policyOf(desired, peer, direction, null);
    const found = picture.policies(desired.port).get(peerKey(policy));
    if (found?.kind !== "peer") continue;
    const keeps = direction === "in"
      ? receives
      : usable.some(({ sa }) => sa.direction === "out" && sa.spi === found.place.spi);
    if (peer.attached && found.right && found.slot === desired.slot && keeps) continue;
    operations.push({ kind: "delete-policy", policy: { ...found.place, slot: desired.slot } });
  }
  return operations;
}

/**
 * Operations that set a peer's policies after its SAs are made. This host sends with the newest epoch that
 * the peer reports to receive and that has an outbound SA here. It receives with any epoch. Pure.
 */
export function planOpening(
  desired: DesiredSlot,
  peer: SlotPeer,
  sas: readonly SaPlan[],
  picture: IpsecPicture,
): readonly IpsecOperation[] {
  if (!peer.attached || !ownsAddress(desired, peer)) return [];
  const usable = sas.filter(({ state }) => state === "usable").map(({ sa }) => sa);
  const outbound = usable.filter(({ direction }) => direction === "out").map(({ epoch }) => epoch);
  const inUse = epochInUse(desired, peer, sas, picture);
  // A new leader does not know yet what the peer receives, so the epoch that is in use stays in use.
  const receives = peer.desired?.receives ?? (inUse === null ? [] : [inUse]);
  const epochs = epochsWithPeer(desired.epochs, peer.desired?.borrowed?.epoch);
  const sending = outboundEpoch(epochs, outbound, receives);
  const { slot, self } = desired;
  const spi = sending === null
    ? null
    : encodeSpi({ epoch: sending, slot, sender: self.host.index });
  const operations: IpsecOperation[] = [];
  const set = (policy: PeerPolicy, wanted: boolean) => {
    const found = picture.policies(desired.port).get(peerKey(policy));
    if (!wanted) {
      if (found !== undefined) operations.push({ kind: "delete-policy", policy });
      return;
    }
    const right = found?.kind === "peer" && found.right && found.slot === slot &&
      found.place.spi === policy.spi;
    if (!right) operations.push({ kind: "set-policy", policy });
  };
  set(policyOf(desired, peer, "in", null), usable.some(({ direction }) => direction === "in"));
  set(policyOf(desired, peer, "out", spi), spi !== null);
  return operations;
}

/** The epoch that this host sends with to a peer now; null when it does not send. Pure. */
export function epochInUse(
  desired: DesiredSlot,
  peer: SlotPeer,
  sas: readonly SaPlan[],
  picture: IpsecPicture,
): number | null {
  if (!peer.attached || !ownsAddress(desired, peer)) return null;
  const found = picture.policies(desired.port).get(peerKey(policyOf(desired, peer, "out", null)));
  if (found?.kind !== "peer") return null;
  const { spi } = found.place;
  const used = sas.find(({ sa, state }) =>
    state === "usable" && sa.direction === "out" && sa.spi === spi
  );
  return used?.sa.epoch ?? null;
}

function policyOf(
  { slot, port, self }: DesiredSlot,
  { address }: SlotPeer,
  direction: "in" | "out",
  spi: number | null,
): PeerPolicy {
  const [source, destination] = direction === "out"
    ? [self.address, address]
    : [address, self.address];
  return { slot, port, direction, source, destination, spi };
}
