import type { IpFamily } from "../../base/mod.ts";
import { decodeSpi, epochTag } from "../../lib/esp/mod.ts";
import { blocksOf, type IpsecOperation } from "./operation.ts";
import { addressKey, blockKey, type IpsecPicture, type PictureSa } from "./picture.ts";
import type { DesiredSlot } from "./slots/desired_slots.ts";

/** Operations that set a network's missing or wrong blocks. Pure. */
export function planBlocks(
  family: IpFamily,
  { slot, port }: Pick<DesiredSlot, "slot" | "port">,
  picture: IpsecPicture,
): readonly IpsecOperation[] {
  const policies = picture.policies(port);
  return blocksOf(family, slot, port).flatMap((block): IpsecOperation[] =>
    policies.get(blockKey(block))?.right === true ? [] : [{ kind: "set-block", block }]
  );
}

/**
 * Operations that delete a slot's unneeded SAs: those of retired epochs, of nodes that are gone, and of
 * networks that are not in the desired state. Pure.
 */
export function planSaSweep(
  slot: number,
  desired: DesiredSlot | null,
  picture: IpsecPicture,
): readonly IpsecOperation[] {
  const operations: IpsecOperation[] = [];
  for (const sa of picture.sas(slot).values()) {
    if (desired === null || !isWanted(sa, desired)) {
      const { source, destination, spi } = sa;
      operations.push({ kind: "delete-sa", slot, place: { source, destination, spi } });
    }
  }
  return operations;
}

/** Whether the slot should have an SA at this place, whatever its key. */
function isWanted({ spi, slot, source, destination }: PictureSa, desired: DesiredSlot): boolean {
  const parts = decodeSpi(spi);
  if (parts === null || parts.slot !== slot) return false;
  const { key, host } = desired.self;
  const isInbound = addressKey(destination) === key;
  if (!isInbound && (parts.sender !== host.index || addressKey(source) !== key)) return false;
  const peer = isInbound
    ? desired.peers.withIndex(parts.sender)
    : desired.peers.at(addressKey(destination));
  if (peer === null) return false;
  const borrowed = peer.desired?.borrowed;
  return desired.tags.has(parts.tag) ||
    (borrowed !== undefined && epochTag(borrowed.epoch) === parts.tag);
}

/** Operations that delete our policies for a port whose peer is gone. Pure. */
export function planPolicySweep(
  port: number,
  desired: DesiredSlot | null,
  picture: IpsecPicture,
): readonly IpsecOperation[] {
  const operations: IpsecOperation[] = [];
  for (const { kind, place, slot } of picture.policies(port).values()) {
    if (kind !== "peer" || slot === null) continue;
    const [own, other] = place.direction === "out"
      ? [place.source, place.destination]
      : [place.destination, place.source];
    const peer = desired?.peers.at(addressKey(other));
    const wanted = desired !== null && desired.slot === slot && peer?.attached === true &&
      addressKey(own) === desired.self.key;
    if (!wanted) operations.push({ kind: "delete-policy", policy: { ...place, slot } });
  }
  return operations;
}

/** Operations that delete our policies that are neither a block nor a peer's policy. Pure. */
export function planStrays(picture: IpsecPicture): readonly IpsecOperation[] {
  return [...picture.strays].flatMap((policy): IpsecOperation[] =>
    policy.kind === "stray" ? [{ kind: "delete-stray", policy: policy.place }] : []
  );
}

/** The deletion of a block. */
export type BlockDeletion = Extract<IpsecOperation, { readonly kind: "delete-block" }>;

/**
 * Operations that delete unneeded blocks: the slot has no SA left, and this host has left its network or the
 * desired state does not have it. Blocks are the last to go. Pure.
 *
 * @param wanted networks of this host, and those that it has left
 * @param portsInUse ports of VXLAN devices that still exist
 */
export function planBlockSweep(
  family: IpFamily | null,
  wanted: ReadonlyMap<number, DesiredSlot>,
  portsInUse: ReadonlySet<number>,
  picture: IpsecPicture,
): readonly BlockDeletion[] {
  const operations: BlockDeletion[] = [];
  for (const port of picture.ports) {
    for (const { kind, place, slot } of picture.policies(port).values()) {
      if (kind !== "block" || slot === null) continue;
      const desired = wanted.get(slot);
      const stays = desired?.port === port && (family === null || place.family === family)
        ? desired.network !== null || picture.sas(slot).size > 0
        : desired?.port !== port && picture.sas(slot).size > 0;
      if (stays || portsInUse.has(port)) continue;
      operations.push({ kind: "delete-block", block: { ...place, slot } });
    }
  }
  return operations;
}
