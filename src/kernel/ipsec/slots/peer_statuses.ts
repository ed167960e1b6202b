import type { Id } from "../../../base/mod.ts";
import type { Journal } from "../../../lib/esp/mod.ts";
import type { EncryptionStatus, WornKey } from "../../../model/mod.ts";
import type { IpsecPicture } from "../picture.ts";
import type { DesiredSlot, DesiredSlots } from "./desired_slots.ts";
import { encryptionStatus, type PeerStatus, retainedStatus } from "./status.ts";

const NOTHING_INSTALLED: EncryptionStatus = {
  installed: [],
  upTo: 0,
  oldestSending: null,
  wantsAfter: null,
};

/** The state of each network's peers, and the reports to the leader that follow from it. */
export class PeerStatuses {
  readonly #peers = new Map<Id, Map<Id, PeerStatus>>();
  /**
   * Reports that are still right, by network, each with the desired `upTo` that it is for. A holder on the host's other
   * side raises that, and changes no peer here.
   */
  readonly #reports = new Map<Id, { readonly report: EncryptionStatus; readonly upTo: number }>();
  /** By network, the few peers whose keys are worn or have ended. Each round asks for them. */
  readonly #worn = new Map<Id, readonly WornKey[]>();

  /** The keys with which this host will soon be unable to send, or is unable. */
  get wornKeys(): readonly WornKey[] {
    return [...this.#worn.values()].flat();
  }

  /** Whether the network is up and its peers were handled. */
  isUp(network: Id): boolean {
    return this.#peers.has(network);
  }

  /** Records the state of some of its peers. */
  note({ networkId, peers }: DesiredSlot, statuses: readonly PeerStatus[]): void {
    const all = this.#peers.get(networkId) ?? new Map<Id, PeerStatus>();
    this.#peers.set(networkId, all);
    for (const status of statuses) all.set(status.nodeId, status);
    if (all.size > peers.size) {
      for (const node of all.keys()) if (peers.get(node) === null) all.delete(node);
    }
    this.#reports.delete(networkId);
    const worn: WornKey[] = [];
    for (const { nodeId, wear } of all.values()) {
      if (wear !== null) worn.push({ networkId, nodeId, ...wear });
    }
    this.#worn.set(networkId, worn);
  }

  /** Records that the network is not up, so that this host receives none of its packets. */
  noteDown(network: Id): void {
    this.#peers.delete(network);
    this.#worn.delete(network);
    this.#reports.delete(network);
  }

  /** Discards the network's report, because something has changed. */
  discardReport(network: Id): void {
    this.#reports.delete(network);
  }

  /** The reports to the leader, by network. */
  reports(
    { byNetwork }: DesiredSlots,
    picture: IpsecPicture,
    journal: Journal,
  ): ReadonlyMap<Id, EncryptionStatus> {
    const reports = new Map<Id, EncryptionStatus>();
    for (const [id, desired] of byNetwork) {
      const upTo = desired.network?.encryption?.upTo ?? 0;
      const known = this.#reports.get(id);
      const report = known?.upTo === upTo
        ? known.report
        : this.#reportOf(desired, picture, journal);
      this.#reports.set(id, { report, upTo });
      reports.set(id, report);
    }
    return reports;
  }

  #reportOf(desired: DesiredSlot, picture: IpsecPicture, journal: Journal): EncryptionStatus {
    if (desired.network === null) return retainedStatus(desired, picture, journal);
    const peers = this.#peers.get(desired.networkId);
    if (peers === undefined) return NOTHING_INSTALLED;
    return encryptionStatus(desired, peers.values(), picture, journal);
  }
}
