/** A host reports once about a network, although its near and its far peers have their SAs in two namespaces. */
import { MAX_REFUSED_SAS, MAX_WANTING_PEERS } from "../../../lib/esp/mod.ts";
import type { EncryptionStatus } from "../../../model/mod.ts";
import type { DesiredEncryption } from "../desired.ts";

/** The report of a side that has no peer: it lacks no SA, and sends with none. Pure. */
export function statusWithoutPeers({ epochs, upTo }: DesiredEncryption): EncryptionStatus {
  const installed = epochs.map(({ epoch }) => epoch).sort((a, b) => a - b);
  return { installed, upTo, oldestSending: null, wantsAfter: null };
}

/**
 * One report for both sides. A live epoch is installed if both can receive with it. Any other one is named as long as
 * either side has an SA of it. Pure.
 *
 * @param live the live epochs; none for a network that this host has left
 */
export function mergeStatuses(
  near: EncryptionStatus,
  far: EncryptionStatus,
  live: readonly number[],
): EncryptionStatus {
  const refused = [...near.except ?? [], ...far.except ?? []];
  const except = refused.slice(0, MAX_REFUSED_SAS);
  // A peer that is not named would send with an SA that is missing here.
  const unnamed = new Set(refused.slice(MAX_REFUSED_SAS).map(({ epoch }) => epoch));
  const isReceived = (epoch: number): boolean =>
    near.installed.includes(epoch) && far.installed.includes(epoch) && !unnamed.has(epoch);
  const installed = [...new Set([...near.installed, ...far.installed])]
    .filter((epoch) => !live.includes(epoch) || isReceived(epoch));
  const wanting = [near, far].filter(({ wantsAfter }) => wantsAfter !== null);
  const isForPeers = wanting.length > 0 && wanting.every(({ wantsFor }) => wantsFor !== undefined);
  return {
    installed: installed.sort((a, b) => a - b),
    upTo: Math.min(near.upTo, far.upTo),
    ...(except.length > 0 && { except }),
    oldestSending: either(near.oldestSending, far.oldestSending, Math.min),
    wantsAfter: either(near.wantsAfter, far.wantsAfter, Math.max),
    ...(isForPeers &&
      { wantsFor: wanting.flatMap(({ wantsFor = [] }) => wantsFor).slice(0, MAX_WANTING_PEERS) }),
  };
}

function either(
  left: number | null,
  right: number | null,
  choose: (left: number, right: number) => number,
): number | null {
  return left === null || right === null ? left ?? right : choose(left, right);
}
