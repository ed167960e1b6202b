import {
  decideSa,
  encodeSpi,
  epochsWithPeer,
  type Journal,
  outboundEpoch,
} from "../../lib/esp/mod.ts";
import { SOFT_LIMITS } from "./limits.ts";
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
  /** True when it is closed, and this host had not replaced it by an SA with a different key. */
  readonly isLost: boolean;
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
    isLost: false,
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
      if (!right || found.pastEnd) return plan("closed", { deletes: found, isLost: true });
      return plan("usable");
    }
    case "install":
      return may ? plan("coming", { make: "add" }) : plan("waiting");
    case "fill":
      return may ? plan("coming", { make: "fill" }) : plan("waiting");
    case "replace":
      return may ? plan("coming", { deletes: found, make: "add" }) : plan("waiting");
    case "closed": {
      if (!keys.refused.has(installation.context) || kernel === "present") {
        // This host deletes the SA of a loan when the lender has a different key.
        const isLast = keys.journal.latest(installation)?.context === installation.context;
        return plan("closed", { isLost: isLast && !sa.isBorrowed });
      }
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
 * Operations that give hard limits to exactly those outbound SAs that may have offload. Pure.
 *
 * `hasOffload` must come from a look after the SAs were made. An SA with offload keeps the module loaded, so without the module
 * none has it. With the module, only an SA that already sends with soft limits is known to lack it: such a look has let it begin.
 */
export function planLimits(
  desired: DesiredSlot,
  peer: SlotPeer,
  sas: readonly SaPlan[],
  { picture, hasOffload }: LimitFacts,
): readonly Extract<IpsecOperation, { readonly kind: "limit-sa" }>[] {
  return sas.flatMap(({ sa, state }) => {
    if (sa.direction !== "out" || state !== "usable") return [];
    const found = picture.sas(sa.slot).get(saKey(sa));
    if (found === undefined || found.limits === (hasOffload ? "hard" : "soft")) return [];
    if (found.limits === "soft" && sa.epoch === epochInUse(desired, peer, sas, picture)) return [];
    return [{ kind: "limit-sa", sa, limits: hasOffload ? found.hardLimits : SOFT_LIMITS }];
  });
}

/** What {@linkcode planLimits} goes by. */
export interface LimitFacts {
  readonly picture: IpsecPicture;
  /** Whether the kernel had the offload of ESP at the last look. */
  readonly hasOffload: boolean;
}

/**
 * Operations that set a peer's policies after its SAs are made. This host sends with the newest epoch that
 * the peer reports to receive and that has an outbound SA here. It receives with any epoch. Pure.
 */
export function planOpening(
  desired: DesiredSlot,
  peer: SlotPeer,
  sas: readonly SaPlan[],
  facts: LimitFacts,
): readonly IpsecOperation[] {
  if (!peer.attached || !ownsAddress(desired, peer)) return [];
  const { picture, hasOffload } = facts;
  const usable = sas.filter(({ state }) => state === "usable").map(({ sa }) => sa);
  const inUse = epochInUse(desired, peer, sas, picture);
  // No SA begins to send without the hard limits that it needs.
  const unlimited = hasOffload ? planLimits(desired, peer, sas, facts).map(({ sa }) => sa) : [];
  const outbound = usable
    .filter((sa) => sa.direction === "out" && (sa.epoch === inUse || !unlimited.includes(sa)))
    .map(({ epoch }) => epoch);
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
