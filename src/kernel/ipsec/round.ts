/**
 * The order of an IPsec round. Each group of operations is planned and sent when the kernel has answered the
 * group before it. Production, the dry run and the unit tests all run the groups of this file.
 *
 * The host ({@linkcode planRound}):
 *
 * 1. The guard drops cleartext of every encrypted network.
 * 2. *The networks' VXLAN devices are set up and removed.*
 * 3. The blocks of networks that this host has left stay as long as their SAs.
 * 4. Policies that are no longer needed go, then the SAs that they led to.
 * 5. After the last SA: the loopback link's setting is restored, then the blocks go, then the guard.
 *
 * Each network ({@linkcode planNetwork}):
 *
 * 1. Blocks drop all of its packets that are not in ESP, then the loopback link is made to obey them.
 * 2. *Its VXLAN device goes up.*
 * 3. Policies that lead to a wrong SA go, then that SA.
 * 4. New SAs are made.
 * 5. *The caller looks for the offload of ESP.* Outbound SAs that may have it get hard limits, and the others lose them.
 * 6. Policies let packets pass through these SAs. Outbound ones wait for `OffloadWatch.beforeSending`.
 */
import type { IpFamily } from "../../base/mod.ts";
import {
  guardedPorts,
  type GuardState,
  keptSlots,
  planGuard,
  planGuardSweep,
} from "./guard/plan_guard.ts";
import type { IpsecOperation } from "./operation.ts";
import { type IpsecPicture, saKey } from "./picture.ts";
import {
  type KeyState,
  planClosing,
  planLimits,
  planOpening,
  planSas,
  type SaPlan,
} from "./plan_peer.ts";
import {
  type BlockDeletion,
  planBlocks,
  planBlockSweep,
  planPolicySweep,
  planSaSweep,
  planStrays,
} from "./plan_slot.ts";
import type { DesiredSlot, DesiredSlots } from "./slots/desired_slots.ts";
import type { Self, SlotPeer } from "./slots/slot_peer.ts";

/** Operations that need not wait for each other. */
export type Group = readonly IpsecOperation[];

/**
 * The groups of a round. `devices` in between means that the caller has to set up or remove VXLAN devices
 * now. `offload` means that it has to renew `RoundState.hasOffload`. The picture shows which operations of the last group were done.
 */
export type Groups = Generator<Group | "devices" | "offload", void, void>;

/** What a round is planned from. It changes with each group that is done. */
export interface RoundState {
  readonly slots: DesiredSlots;
  readonly picture: IpsecPicture;
  readonly guard: GuardState;
  /** Whether the kernel had the offload of ESP at the last look. */
  readonly hasOffload: boolean;
  /** Ports of existing VXLAN devices. */
  readonly portsInUse: ReadonlySet<number>;
  /** What decides whether this host may install SAs. */
  keys(self: Self): KeyState;
  /** Makes policies apply to packets over the loopback link; empty when they do. */
  obeyLoopback(family: IpFamily): Group;
  /** Restores what {@linkcode obeyLoopback} has changed. `blocks` are the last ones, and are about to go. */
  restoreLoopback(blocks: readonly BlockDeletion[]): Group;
  /** Whether all packets of a slot have been delivered, long enough after its last SA. */
  isDrained(slot: number): boolean;
}

/** Maximum number of peers in a group: planning them and deriving their keys takes a few ms. */
const PEERS_PER_GROUP = 64;

/** The groups of a round over the whole host. Pure. */
export function* planRound(state: RoundState): Groups {
  const { slots, picture } = state;
  yield planGuard(state.guard, guardedPorts(slots, picture));

  yield "devices";

  for (const desired of keptSlots(slots, picture)) yield* planProtection(state, desired);

  const byPort = new Map([...slots.bySlot.values()].map((desired) => [desired.port, desired]));
  for (const port of picture.ports) {
    const desired = byPort.get(port) ?? null;
    yield planPolicySweep(port, desired?.network === null ? null : desired, picture);
  }
  yield planStrays(picture);
  for (const slot of picture.slots) {
    yield planSaSweep(slot, slots.bySlot.get(slot) ?? null, picture);
  }

  const blocks = unneededBlocks(state);
  const drained = blocks.filter(({ block }) => state.isDrained(block.slot));
  // After a restart, only the blocks show that this agent has changed the setting.
  if (drained.length === blocks.length && !isInUse(state)) yield state.restoreLoopback(drained);
  yield drained;
  yield planGuardSweep(state.guard, guardedPorts(slots, picture));
}

/** The blocks that are no longer needed once their slots are drained. Pure. */
export function unneededBlocks(
  { slots, picture, portsInUse }: RoundState,
): readonly BlockDeletion[] {
  return planBlockSweep(familyOf(slots), slots.bySlot, portsInUse, picture);
}

/** The groups of a network that ends: no packet comes in when its VXLAN device goes. Pure. */
export function* planEnd({ picture }: RoundState, port: number): Groups {
  yield planPolicySweep(port, null, picture);
  yield "devices";
}

/** The groups of one network, for those of its peers that may have changed. Pure. */
export function* planNetwork(
  state: RoundState,
  desired: DesiredSlot,
  peers: readonly SlotPeer[],
): Groups {
  yield* planProtection(state, desired);

  yield "devices";

  for (let start = 0; start < peers.length; start += PEERS_PER_GROUP) {
    yield* planPeers(state, desired, peers.slice(start, start + PEERS_PER_GROUP));
  }
}

function* planProtection(state: RoundState, desired: DesiredSlot): Groups {
  const { family } = desired.self.address;
  yield planBlocks(family, desired, state.picture);
  yield state.obeyLoopback(family);
}

function* planPeers(state: RoundState, desired: DesiredSlot, peers: readonly SlotPeer[]): Groups {
  const { picture } = state;
  const plan = (some: readonly SlotPeer[]) => {
    const keys = state.keys(desired.self);
    return some.map((peer) => ({ peer, sas: planSas(desired, peer, picture, keys) }));
  };
  const plans = plan(peers);
  const closings = plans.flatMap(({ peer, sas }) => planClosing(desired, peer, sas, picture));
  yield closings;
  // A step that the kernel refuses holds back the next steps of that peer alone.
  const closed = closings.length === 0
    ? plans
    : plans.filter(({ peer, sas }) => planClosing(desired, peer, sas, picture).length === 0);
  const changes = closed.flatMap(({ sas }) => sas);
  yield changes.flatMap(deletions);
  const vacant = changes.filter(({ sa, deletes }) =>
    deletes === null || !picture.sas(sa.slot).has(saKey(sa))
  );
  yield vacant.flatMap(additions);
  yield "offload";
  const made = plan(closed.map(({ peer }) => peer));
  const limits = made.flatMap(({ peer, sas }) => planLimits(desired, peer, sas, state));
  if (limits.length > 0) yield limits;
  yield made.flatMap(({ peer, sas }) => planOpening(desired, peer, sas, state));
}

function deletions({ sa: { slot }, deletes }: SaPlan): Group {
  return deletes === null ? [] : [{ kind: "delete-sa", slot, place: deletes }];
}

function additions({ sa, make }: SaPlan): Group {
  return make === null ? [] : [{ kind: make === "add" ? "add-sa" : "fill-sa", sa }];
}

/** Whether this host still needs the loopback link's setting. */
function isInUse({ slots, picture, portsInUse }: RoundState): boolean {
  return picture.slots.length > 0 || portsInUse.size > 0 ||
    [...slots.bySlot.values()].some(({ network }) => network !== null);
}

function familyOf({ bySlot }: DesiredSlots): IpFamily | null {
  for (const { self } of bySlot.values()) return self.address.family;
  return null;
}
