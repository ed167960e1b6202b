import { assert, type Id } from "../../base/mod.ts";
import type { Epoch, MemberEpochs } from "../../model/mod.ts";
import { EPOCH_TAGS, epochTag } from "./spi.ts";

/** A live epoch of a network: its secret is handed out. */
export type EpochState = Pick<Epoch, "epoch" | "supersededMs">;

/** Maximum number of live epochs. There are seven tags, and the next epoch needs one. */
export const LIVE_EPOCHS_MAX = EPOCH_TAGS - 1;

/** Maximum number of refused SAs of a network that a report names. Every peer gets the list. */
export const MAX_REFUSED_SAS = 64;

/** Maximum number of peers that a host names when it asks for an epoch. One new epoch serves all. */
export const MAX_WANTING_PEERS = 16;

/**
 * The number of the next epoch: above all others, with a tag that no live one has. It waits for no member. A
 * member that was away may have SAs of a retired epoch with the same tag. It replaces them when it is back
 * (`decideSa`), and until then no peer sends to it with the new epoch.
 *
 * @param live newest first
 */
export function nextEpoch(live: readonly EpochState[]): number {
  assertNewestFirst(live);
  const tags = new Set(live.map(({ epoch }) => epochTag(epoch)));
  assert(tags.size <= LIVE_EPOCHS_MAX, "there is a tag for the next epoch");
  let epoch = (live[0]?.epoch ?? 0) + 1;
  while (tags.has(epochTag(epoch))) epoch++;
  return epoch;
}

/**
 * The epoch that has to end before the next one begins; null while there is room. It is the oldest that no
 * member needs, by their last reports: members that are away go on with what they have. If all are needed,
 * it is the oldest of all.
 *
 * A member that sends needs two epochs: the newest that it receives with, because its peers send to it with
 * that, and the oldest that it sends with.
 *
 * @param live newest first
 */
export function epochInTheWay(
  live: readonly EpochState[],
  members: readonly MemberEpochs[],
): number | null {
  assertNewestFirst(live);
  const oldest = live.at(-1);
  if (live.length < LIVE_EPOCHS_MAX || oldest === undefined) return null;
  const needed = new Set<number>();
  for (const { report } of members) {
    if (report === null || report.oldestSending === null) continue;
    needed.add(report.oldestSending);
    const received = live.find(({ epoch }) => report.installed.includes(epoch));
    if (received !== undefined) needed.add(received.epoch);
  }
  const older = live.slice(1).map(({ epoch }) => epoch).reverse();
  return older.find((epoch) => !needed.has(epoch)) ?? oldest.epoch;
}

/**
 * The epoch to send with to one peer: the newest live one that the peer has reported installed, and whose
 * outbound SA this host has. Null when there is none: then nothing is sent to the peer.
 *
 * @param live the live epochs; a peer may still report others
 */
export function outboundEpoch(
  live: readonly number[],
  ownOutbound: readonly number[],
  peerInstalled: readonly number[],
): number | null {
  let newest: number | null = null;
  for (const epoch of live) {
    if (!ownOutbound.includes(epoch) || !peerInstalled.includes(epoch)) continue;
    if (newest === null || epoch > newest) newest = epoch;
  }
  return newest;
}

/**
 * The epochs of which a host has SAs with one peer, newest first. One that the peer has lent displaces a live one with the same
 * tag: that had retired before the lent one began.
 *
 * @param live newest first
 * @param borrowed newer than all live ones
 */
export function epochsWithPeer(
  live: readonly number[],
  borrowed: number | undefined,
): readonly number[] {
  if (borrowed === undefined) return live;
  return [borrowed, ...live.filter((epoch) => epochTag(epoch) !== epochTag(borrowed))];
}

/** The rules for retiring epochs. */
export interface RetirementRules {
  /** The cluster's time. */
  readonly nowMs: number;
  /** How long after the next epoch began an epoch retires, even if members still send with it. */
  readonly limitMs: number;
}

/**
 * The live epochs that may retire now, oldest first. The newest never retires. An older one does when every
 * member has reported that it sends with newer ones only, or when its time is up.
 *
 * A removed node is no member, so it holds nothing back.
 *
 * @param live newest first
 */
export function retiringEpochs(
  live: readonly EpochState[],
  members: readonly MemberEpochs[],
  { nowMs, limitMs }: RetirementRules,
): number[] {
  assertNewestFirst(live);
  const retiring: number[] = [];
  for (const { epoch, supersededMs } of live) {
    if (supersededMs === null) continue;
    const moved = members.every(({ report }) =>
      report !== null && (report.oldestSending === null || report.oldestSending > epoch)
    );
    if (moved || nowMs - supersededMs >= limitMs) retiring.push(epoch);
  }
  return retiring.reverse();
}

/**
 * Members that sent on a network with epochs that were live before, and have none of those that are live now.
 * A member without a report is not among them, because its epochs are not known.
 *
 * @param before newest first
 * @param now newest first
 */
export function cutOffMembers(
  before: readonly EpochState[],
  now: readonly EpochState[],
  members: readonly MemberEpochs[],
): Id[] {
  const hasOneOf = (live: readonly EpochState[], { report }: MemberEpochs) =>
    live.some(({ epoch }) => report?.installed.includes(epoch) === true);
  return members.filter((member) =>
    (member.report?.oldestSending ?? null) !== null && hasOneOf(before, member) &&
    !hasOneOf(now, member)
  ).map(({ nodeId }) => nodeId);
}

function assertNewestFirst(live: readonly EpochState[]): void {
  for (const [place, { epoch }] of live.entries()) {
    const before = live[place - 1];
    assert(before === undefined || before.epoch > epoch, "live epochs are newest first");
  }
}
