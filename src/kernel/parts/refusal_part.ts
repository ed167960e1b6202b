import { changesBetween, type Clock, type Id, isSameJson } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { type RefusalCount, sendersOf } from "../filters/mod.ts";
import {
  type Desired,
  type DesiredGrants,
  type KernelPart,
  type RefusedFrames,
  REMEMBERED_MS,
} from "../round/mod.ts";

/** How often the counters are read. */
const READING_MS = 5_000;

/** Minimum number of readings with new refusals, within {@linkcode REMEMBERED_MS}, that make a fault. A workload that moves causes at most two. */
const MIN_RISES = 4;

/** What is known of one peer on one network. */
interface PeerRefusals extends RefusedFrames {
  /** The readings that have found new refusals. */
  readonly roseAtMs: readonly number[];
  /** The network's, at the last reading. */
  readonly grants: DesiredGrants;
}

/** Finds the peers that keep sending frames which the check of senders refuses: see `filters/senders.ts`. */
export class RefusalPart implements KernelPart {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #read: (desired: Desired) => readonly RefusalCount[];
  /** By network and node. Null before the first reading, whose counts are of unknown age. */
  #peers: ReadonlyMap<string, PeerRefusals> | null = null;
  #readAtMs = -Infinity;
  #faults: readonly KnownFault[] = [];
  #hasNews = false;

  /** @param read may throw. The next reading tries again. */
  constructor(
    clock: Pick<Clock, "monotonicMs">,
    read: (desired: Desired) => readonly RefusalCount[],
  ) {
    this.#clock = clock;
    this.#read = read;
  }

  get hasWork(): boolean {
    return this.#hasNews;
  }

  /** As of the last reading. A count begins again when its table is replaced. */
  get counts(): readonly RefusedFrames[] {
    return [...this.#peers?.values() ?? []].map(({ networkName, peer, frames }) => (
      { networkName, peer, frames }
    ));
  }

  poll(desired: Desired): readonly string[] {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#readAtMs < READING_MS) return [];
    this.#readAtMs = nowMs;
    try {
      this.#peers = this.#follow(desired, hasPeers(desired) ? this.#read(desired) : [], nowMs);
    } catch {
      // The table's own part reports why it is missing.
      return [];
    }
    const faults = [...this.#peers.values()].filter(({ roseAtMs }) => roseAtMs.length >= MIN_RISES)
      .map(({ peer, networkName: network }): KnownFault => (
        { code: "false-sender", subject: peer, arguments: { network } }
      )).sort((one, other) => JSON.stringify(one) < JSON.stringify(other) ? -1 : 1);
    this.#hasNews ||= !isSameJson(faults, this.#faults);
    this.#faults = faults;
    return [];
  }

  faults(): readonly KnownFault[] {
    return this.#faults;
  }

  endRound(): void {
    this.#hasNews = false;
  }

  #follow(
    { networks }: Desired,
    counts: readonly RefusalCount[],
    nowMs: number,
  ): ReadonlyMap<string, PeerRefusals> {
    const peers = new Map<string, PeerRefusals>();
    for (const [vni, ofNetwork] of Map.groupBy(counts, (one) => one.vni)) {
      const network = networks.find((one) => one.vni === vni);
      if (network === undefined) continue;
      const { id, name: networkName, grants } = network;
      const hosts = new Map(sendersOf(grants).map((sender) => [sender.address, sender]));
      for (const { side, address, frames } of ofNetwork) {
        const host = hosts.get(address);
        if (host?.side !== side) continue;
        const key = `${id} ${host.nodeId}`;
        const before = this.#peers?.get(key);
        const hasRisen = this.#peers !== null && frames !== before?.frames;
        const rises = [...before?.roseAtMs ?? [], ...hasRisen ? [nowMs] : []]
          .filter((atMs) => nowMs - atMs < REMEMBERED_MS);
        const isExplained = before !== undefined && rises.length > 0 &&
          hasTakenOver(host.nodeId, before.grants, grants);
        const roseAtMs = isExplained ? [] : rises;
        peers.set(key, { networkName, peer: host.name, frames, roseAtMs, grants });
      }
    }
    return peers;
  }
}

/** Only a host with an address on one of the networks can have a count. */
function hasPeers({ networks }: Desired): boolean {
  return networks.some(({ grants }) => sendersOf(grants).length > 0);
}

/** Whether a host has got an address from a different owner, or a prefix. It may have known that before this host did. */
function hasTakenOver(nodeId: Id, before: DesiredGrants, now: DesiredGrants): boolean {
  if (before === now) return false;
  const { removed, added } = changesBetween(before.addresses, now.addresses);
  const ofOthers = new Set(
    removed.filter(({ sender }) => sender?.nodeId !== nodeId).map(({ ip }) => ip),
  );
  const prefixesOf = ({ prefixes }: DesiredGrants): ReadonlySet<string> =>
    new Set(prefixes.filter(({ sender }) => sender.nodeId === nodeId).map(({ prefix }) => prefix));
  return added.some(({ ip, sender }) => sender?.nodeId === nodeId && ofOthers.has(ip)) ||
    !prefixesOf(now).isSubsetOf(prefixesOf(before));
}
