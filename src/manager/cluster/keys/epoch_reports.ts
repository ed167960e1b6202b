import { equalNumbers, type Id, type Piece } from "../../../base/mod.ts";
import type {
  InstalledEpochs,
  MemberEpochs,
  NodeReport,
  ReportedEpochs,
} from "../../../model/mod.ts";
import { type ClusterState, cutInstalled, type InstalledSource } from "../../state/mod.ts";

/** What one report has changed. */
export interface EpochChanges {
  /** Networks on which peers may have to send with a different epoch now. */
  readonly receiving: readonly Id[];
  /** Networks for which anything in the report has changed. */
  readonly any: readonly Id[];
}

interface NodeEpochs {
  /** Number of the report. */
  readonly number: number;
  /** The boot key and the incarnation in the report: it does not count for different ones. */
  readonly publicKey: string;
  readonly incarnation: Id;
  readonly networks: ReadonlyMap<Id, ReportedEpochs>;
}

/** All reports about a network, with the revision and the report count at which they were put together. */
interface Installed {
  readonly revision: number;
  readonly reports: number;
  /** Null: no holder has reported. */
  readonly pieces: Piece | null;
}

/**
 * What nodes have reported about their SAs. It belongs to one leadership: a new leader knows nothing
 * until nodes report to it. A node that has not reported counts as unknown, not as a node without SAs.
 */
export class EpochReports implements InstalledSource {
  readonly #state: () => ClusterState;
  readonly #seen = new Map<Id, number>();
  readonly #nodes = new Map<Id, NodeEpochs>();
  readonly #installed = new Map<Id, Installed>();
  /** Boot keys that two machines have, until both have made a new one. */
  readonly #shared = new Map<Id, string>();
  /** Grows with each report that changes what peers see, and with each that is forgotten. */
  #reports = 0;

  constructor(state: () => ClusterState) {
    this.#state = state;
  }

  /**
   * Records a report's number, and returns the highest number that was seen before. A report whose number is
   * not above that is late, or comes from a copy of the machine. The next report with the same boot key then
   * gets its own number back. So both machines make a new boot key: otherwise they would send with the same.
   */
  see(nodeId: Id, { number, bootKey }: Pick<NodeReport, "number" | "bootKey">): number {
    const before = Math.max(
      this.#seen.get(nodeId) ?? 0,
      this.#state().nodes.get(nodeId)?.bootKey?.reportNumber ?? 0,
    );
    this.#seen.set(nodeId, Math.max(before, number));
    if (bootKey === null) return before;
    const { publicKey } = bootKey;
    if (number <= before) this.#shared.set(nodeId, publicKey);
    else if (this.#shared.get(nodeId) === publicKey) {
      this.#shared.delete(nodeId);
      return number;
    }
    return before;
  }

  /** Records the epochs in a report. Its boot key is the committed one. */
  record(nodeId: Id, { number, bootKey, epochs }: NodeReport): EpochChanges {
    const before = this.#nodes.get(nodeId);
    // A newer report may have overtaken this one while its boot key was being committed.
    if (bootKey === null || (before !== undefined && before.number > number)) return UNCHANGED;
    const { publicKey, incarnation } = bootKey;
    const sameKey = before?.publicKey === publicKey && before.incarnation === incarnation;
    if (epochs === null) return sameKey ? UNCHANGED : this.forget(nodeId);
    const networks = new Map(epochs.map((report) => [report.networkId, report]));
    this.#nodes.set(nodeId, { number, publicKey, incarnation, networks });
    const changes = changesOf(before?.networks ?? new Map(), networks);
    // Most reports only acknowledge a projection: then peers see the same as before.
    if (!sameKey || changes.receiving.length > 0) this.#reports++;
    // What was reported with a different key did not count, so peers have to learn of all of it.
    return sameKey
      ? changes
      : { ...changes, receiving: [...new Set([...changes.receiving, ...networks.keys()])] };
  }

  /** The node has no boot key: its earlier report no longer counts. */
  forget(nodeId: Id): EpochChanges {
    const before = this.#nodes.get(nodeId);
    this.#reports++;
    this.#nodes.delete(nodeId);
    return before === undefined ? UNCHANGED : changesOf(before.networks, new Map());
  }

  /** The node is no longer a member. */
  remove(nodeId: Id): void {
    this.#reports++;
    this.#nodes.delete(nodeId);
    this.#seen.delete(nodeId);
    this.#shared.delete(nodeId);
  }

  /** Put together only once for each change, because the projections of all members need it. */
  installed(networkId: Id): Piece | null {
    const { revision } = this.#state();
    const before = this.#installed.get(networkId);
    if (before?.revision === revision && before.reports === this.#reports) return before.pieces;
    const keys = this.#state().keysOf(networkId);
    if (keys === null) {
      this.#installed.delete(networkId);
      return null;
    }
    const live = new Set(keys.epochs.map(({ epoch }) => epoch));
    const all: InstalledEpochs[] = [];
    for (const { nodeId, leftAtEpoch } of keys.holders) {
      const reported = leftAtEpoch === null ? this.#reported(nodeId, networkId) : null;
      if (reported !== null) all.push(shownOf(reported, nodeId, live));
    }
    const pieces = all.length === 0 ? null : cutInstalled(networkId, all);
    this.#installed.set(networkId, { revision, reports: this.#reports, pieces });
    return pieces;
  }

  /** All nodes that may have SAs of the network, with their reports, as the rules for epochs need them. */
  members(networkId: Id): MemberEpochs[] {
    const keys = this.#state().keysOf(networkId);
    if (keys === null) return [];
    const members: MemberEpochs[] = keys.holders.map(({ nodeId }) => ({
      nodeId,
      report: withWholeEpochs(this.#reported(nodeId, networkId)),
    }));
    for (const nodeId of keys.formerHolders) {
      // A former holder does not send. It holds up an epoch only by SAs that it still has, not by silence.
      const report = this.#reported(nodeId, networkId);
      if (report !== null && report.installed.length > 0) {
        members.push({ nodeId, report: { ...report, oldestSending: null } });
      }
    }
    return members;
  }

  /** Whether a node on the network needs an epoch after this one. */
  wantsAfter(networkId: Id, epoch: number): boolean {
    const keys = this.#state().keysOf(networkId);
    return keys !== null &&
      keys.holders.some(({ nodeId, leftAtEpoch }) =>
        leftAtEpoch === null && this.#reported(nodeId, networkId)?.wantsAfter === epoch
      );
  }

  #reported(nodeId: Id, networkId: Id): ReportedEpochs | null {
    const state = this.#state();
    const node = this.#nodes.get(nodeId);
    if (node === undefined || node.incarnation !== state.incarnation) return null;
    const bootKey = state.nodes.get(nodeId)?.bootKey;
    if (bootKey?.publicKey !== node.publicKey || bootKey.incarnation !== node.incarnation) {
      return null;
    }
    return node.networks.get(networkId) ?? null;
  }
}

const UNCHANGED: EpochChanges = { receiving: [], any: [] };

function changesOf(
  before: ReadonlyMap<Id, ReportedEpochs>,
  after: ReadonlyMap<Id, ReportedEpochs>,
): EpochChanges {
  const receiving: Id[] = [];
  const any: Id[] = [];
  for (const networkId of new Set([...before.keys(), ...after.keys()])) {
    const [old, now] = [before.get(networkId), after.get(networkId)];
    const receives = old !== undefined && now !== undefined && old.upTo === now.upTo &&
      equalNumbers(old.installed, now.installed) &&
      JSON.stringify(old.except) === JSON.stringify(now.except);
    if (!receives) receiving.push(networkId);
    const same = receives && old.oldestSending === now.oldestSending &&
      old.wantsAfter === now.wantsAfter;
    if (!same) any.push(networkId);
  }
  return { receiving, any };
}

/** A member has not installed an epoch while its kernel refuses one of the SAs. */
function withWholeEpochs(report: ReportedEpochs | null): ReportedEpochs | null {
  if (report?.except === undefined) return report;
  const partial = new Set(report.except.map(({ epoch }) => epoch));
  return { ...report, installed: report.installed.filter((epoch) => !partial.has(epoch)) };
}

/** Only live epochs: peers need not know when the SAs of a retired one are gone. */
function shownOf(
  { installed, upTo, except }: ReportedEpochs,
  nodeId: Id,
  live: ReadonlySet<number>,
): InstalledEpochs {
  const epochs = installed.filter((epoch) => live.has(epoch)).sort((left, right) => left - right);
  return { nodeId, epochs, upTo, ...(except && { except }) };
}
