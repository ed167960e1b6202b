import { equalNumbers, type Id, isSameJson, makePiece, type Piece } from "../../../base/mod.ts";
import type {
  BootKey,
  KeyHolder,
  MemberEpochs,
  NetworkKeys,
  NodeReport,
  ReportedEpochs,
} from "../../../model/mod.ts";
import { type HolderReport, packInstalled, type Spoke, spokeOf } from "../../../protocol/mod.ts";
import {
  changedHolders,
  type ClusterState,
  cutInstalled,
  holderOf,
  type InstalledForm,
  type KnownHolders,
} from "../../state/mod.ts";
import type { EpochWish } from "./epoch_wishes.ts";

/** What one report has changed. */
export interface EpochChanges {
  /** Networks on which the node can receive more than before. */
  readonly gained: readonly Id[];
  /** Networks on which it may no longer receive something that peers send. */
  readonly lost: readonly Id[];
  /** Networks for which anything in the report has changed. */
  readonly any: readonly Id[];
}

/** For a report that says nothing new, or does not count. */
export const UNCHANGED: EpochChanges = { gained: [], lost: [], any: [] };

interface NodeEpochs {
  /** Number of the report. */
  readonly number: number;
  /** The boot key and the incarnation in the report: it does not count for different ones. */
  readonly publicKey: string;
  readonly incarnation: Id;
  readonly networks: ReadonlyMap<Id, ReportedEpochs>;
  /** The state's boot key that was last found to be this one. To compare objects is faster than to compare texts. */
  committed?: BootKey;
}

/** The reports about a network that projections show. */
interface Shown {
  /** Of the state whose holders, boot keys and live epochs they fit. */
  readonly revision: number;
  readonly byHolder: readonly HolderReport[];
  /** Each is made when the first projection needs it. */
  readonly pieces: Partial<Record<InstalledForm, Piece | null>>;
}

/** Who needs the reports about a network that have not been sent yet. */
interface ReportNews {
  /** The spokes whose own hosts have reported. Undefined stands for the hubs, whose reports concern every holder. */
  readonly spokes: Set<Spoke>;
  /**
   * A hub's host has gained or lost the SAs from holders with a later revision than this. Only those holders need to know,
   * because a host compares a report with no revision but its own.
   */
  after: number;
}

/** The holders of these keys that may lack the newest epoch. All others were found to have it. */
interface Unsure {
  readonly keys: NetworkKeys;
  readonly nodeIds: Set<Id>;
}

/**
 * What nodes have reported about their SAs. It belongs to one leadership: a new leader knows nothing
 * until nodes report to it. A node that has not reported counts as unknown, not as a node without SAs.
 */
export class EpochReports {
  readonly #state: () => ClusterState;
  readonly #seen = new Map<Id, number>();
  readonly #nodes = new Map<Id, NodeEpochs>();
  readonly #shown = new Map<Id, Shown>();
  /** Boot keys that two machines have, until both have made a new one. */
  readonly #shared = new Map<Id, string>();
  /** The nodes whose last report with epochs has asked for a new one. */
  readonly #wanting = new Set<Id>();
  readonly #unsure = new Map<Id, Unsure>();
  readonly #news = new Map<Id, ReportNews>();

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
    if (epochs.some(({ wantsAfter }) => wantsAfter !== null)) this.#wanting.add(nodeId);
    else this.#wanting.delete(nodeId);
    // What was reported with a different key has not counted since the new one was committed.
    return this.#changesOf(nodeId, sameKey ? before.networks : new Map(), networks);
  }

  /** The node has no boot key: its earlier report no longer counts. */
  forget(nodeId: Id): EpochChanges {
    const before = this.#nodes.get(nodeId);
    this.#nodes.delete(nodeId);
    return before === undefined ? UNCHANGED : this.#changesOf(nodeId, before.networks, new Map());
  }

  /** The node is no longer a member. */
  remove(nodeId: Id): void {
    this.#nodes.delete(nodeId);
    this.#seen.delete(nodeId);
    this.#wanting.delete(nodeId);
    this.#shared.delete(nodeId);
  }

  /**
   * What projections show of a network; null: no holder has reported. It is put together once for all members. What a
   * member has gained may be missing until {@linkcode EpochReports.show}. What it has lost is never there.
   */
  installed(networkId: Id, form: InstalledForm, known?: KnownHolders): Piece | null {
    const { revision } = this.#state();
    const keys = this.#state().keysOf(networkId);
    if (keys === null) {
      this.#shown.delete(networkId);
      this.#unsure.delete(networkId);
      return null;
    }
    if (known !== undefined) {
      const holders = known.holders();
      return encode(networkId, form, holders, this.#among(holders, known, keys));
    }
    let shown = this.#shown.get(networkId);
    if (shown?.revision !== revision) {
      shown = { revision, byHolder: this.#forHubs(networkId, keys), pieces: {} };
      this.#shown.set(networkId, shown);
    }
    return shown.pieces[form] ??= encode(networkId, form, keys.holders, shown.byHolder);
  }

  /** The hosts on a network that need a report which their projections may lack. Each is returned once for it. */
  takeConcerned(networkId: Id): readonly Id[] {
    const state = this.#state();
    const { spokes, after } = this.#news.get(networkId) ?? { spokes: new Set(), after: Infinity };
    this.#news.delete(networkId);
    const keys = state.keysOf(networkId);
    if (keys === null) return [];
    // A newcomer's own report brings it all the others. An earlier projection would delay that one by a round trip.
    const hasReported = ({ nodeId }: KeyHolder): boolean =>
      (this.#reported(nodeId, networkId)?.upTo ?? 0) > 0;
    const newcomers = after === Infinity
      ? []
      : keys.holders.filter((one) => state.revisionOf(one) > after && hasReported(one));
    const sites = [...spokes].map((spoke) => state.siteMembers.get(spoke ?? "") ?? []);
    const holders = spokes.has(undefined)
      ? keys.holders
      : spokes.size === 0
      ? []
      : holdersAmong(keys, new Set([state.hubHosts, ...sites].flatMap((ids) => [...ids])));
    return [...new Set([...holders, ...newcomers])].filter(isAttached).map(({ nodeId }) => nodeId);
  }

  /** Projections show the newest reports about these networks from now on. */
  show(networkIds: Iterable<Id>): void {
    for (const networkId of networkIds) this.#shown.delete(networkId);
  }

  /** Whether all nodes on the network have reported the newest epoch, and those of the hubs with SAs from the same holders. */
  isAgreed(networkId: Id): boolean {
    const keys = this.#state().keysOf(networkId);
    if (keys === null) return true;
    const newest = keys.epochs[0]?.epoch ?? 0;
    const unsure = this.#unsureOf(networkId, keys);
    for (const nodeId of unsure) {
      const lacks = holderOf(keys, nodeId)?.leftAtEpoch === null &&
        this.#reported(nodeId, networkId)?.installed.includes(newest) !== true;
      if (lacks) return false;
      unsure.delete(nodeId);
    }
    const reached = holdersAmong(keys, this.#state().hubHosts).filter(isAttached).map((
      { nodeId },
    ) => this.#reported(nodeId, networkId)?.upTo);
    return reached.every((upTo) => upTo === reached[0]);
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

  /** The wishes of the nodes on the network for an epoch after this one. */
  wantingAfter(networkId: Id, epoch: number): readonly EpochWish[] {
    const holders = this.#wanting.size === 0 ? [] : this.#state().keysOf(networkId)?.holders ?? [];
    return holders.flatMap(({ nodeId, leftAtEpoch }) => {
      const report = leftAtEpoch === null ? this.#reported(nodeId, networkId) : null;
      return report?.wantsAfter === epoch ? [{ nodeId, wantsFor: report.wantsFor }] : [];
    });
  }

  /**
   * The reports of all holders. A host only compares `upTo` with its own revision, so the later ones of spokes are cut off.
   * Otherwise each spoke would have a different report. Neighbours with equal reports share one object.
   */
  #forHubs(networkId: Id, keys: NetworkKeys): readonly HolderReport[] {
    const state = this.#state();
    const { hubHosts, nodes } = state;
    const limit = hubHosts.size === nodes.size ? Infinity : holdersAmong(keys, hubHosts).reduce(
      (most, one) => Math.max(most, state.revisionOf(one)),
      0,
    );
    let last: { readonly report: ReportedEpochs; readonly shown: HolderReport } | null = null;
    return keys.holders.map(({ nodeId, leftAtEpoch }) => {
      const report = leftAtEpoch === null ? this.#reported(nodeId, networkId) : null;
      if (report === null) return null;
      const upTo = Math.min(report.upTo, limit);
      if (
        last?.shown?.upTo !== upTo || last.report.except !== report.except ||
        !equalNumbers(last.report.installed, report.installed)
      ) last = { report, shown: shownOf({ ...report, upTo }, keys) };
      return last.shown;
    });
  }

  /** The reports of some holders, without all that they say of others. */
  #among(
    holders: readonly KeyHolder[],
    { networkId, upTo }: KnownHolders,
    keys: NetworkKeys,
  ): readonly HolderReport[] {
    return holders.map(({ nodeId, leftAtEpoch }) => {
      const shown = leftAtEpoch === null ? shownOf(this.#reported(nodeId, networkId), keys) : null;
      if (shown === null) return null;
      const except = shown.except?.filter((sa) => holders.some((one) => one.nodeId === sa.nodeId));
      return {
        epochs: shown.epochs,
        upTo: Math.min(shown.upTo, upTo),
        ...(!!except?.length && { except }),
      };
    });
  }

  #unsureOf(networkId: Id, keys: NetworkKeys): Set<Id> {
    const before = this.#unsure.get(networkId);
    const known = before?.keys.epochs === keys.epochs ? before : undefined;
    const nodeIds = known?.nodeIds ?? new Set<Id>();
    if (known?.keys !== keys) {
      for (const id of changedHolders(known?.keys ?? null, keys)) nodeIds.add(id);
      this.#unsure.set(networkId, { keys, nodeIds });
    }
    return nodeIds;
  }

  #noteNews(nodeId: Id, networkId: Id, before: HolderReport, after: HolderReport): void {
    const news = this.#news.get(networkId) ?? { spokes: new Set<Spoke>(), after: Infinity };
    this.#news.set(networkId, news);
    const spoke = spokeOf(this.#state().nodes.get(nodeId));
    const hasOnlyNewPeers = spoke === undefined && before !== null && after !== null &&
      isSameJson({ ...before, upTo: 0 }, { ...after, upTo: 0 });
    if (hasOnlyNewPeers) news.after = Math.min(news.after, before.upTo, after.upTo);
    else news.spokes.add(spoke);
  }

  #reported(nodeId: Id, networkId: Id): ReportedEpochs | null {
    const state = this.#state();
    const node = this.#nodes.get(nodeId);
    if (node === undefined || node.incarnation !== state.incarnation) return null;
    const bootKey = state.nodes.get(nodeId)?.bootKey;
    if (!bootKey) return null;
    if (bootKey !== node.committed) {
      if (bootKey.publicKey !== node.publicKey || bootKey.incarnation !== node.incarnation) {
        return null;
      }
      node.committed = bootKey;
    }
    return node.networks.get(networkId) ?? null;
  }

  #changesOf(
    nodeId: Id,
    before: ReadonlyMap<Id, ReportedEpochs>,
    after: ReadonlyMap<Id, ReportedEpochs>,
  ): EpochChanges {
    const changes: Record<keyof EpochChanges, Id[]> = { gained: [], lost: [], any: [] };
    for (const networkId of new Set([...before.keys(), ...after.keys()])) {
      const [old = null, now = null] = [before.get(networkId), after.get(networkId)];
      if (old !== null && now !== null && isSame(old, now)) continue;
      changes.any.push(networkId);
      this.#unsure.get(networkId)?.nodeIds.add(nodeId);
      const keys = this.#state().keysOf(networkId);
      if (keys === null) continue;
      const [shown, next] = [shownOf(old, keys), shownOf(now, keys)];
      if (!isSameJson(shown, next)) this.#noteNews(nodeId, networkId, shown, next);
      if (!covers(next, shown)) changes.lost.push(networkId);
      else if (!covers(shown, next)) changes.gained.push(networkId);
    }
    this.show(changes.lost);
    return changes;
  }
}

/** It goes through the shorter of the two. */
function holdersAmong(keys: NetworkKeys, nodeIds: ReadonlySet<Id>): readonly KeyHolder[] {
  return nodeIds.size < keys.holders.length
    ? [...nodeIds].flatMap((id) => holderOf(keys, id) ?? [])
    : keys.holders.filter(({ nodeId }) => nodeIds.has(nodeId));
}

function isAttached({ leftAtEpoch }: KeyHolder): boolean {
  return leftAtEpoch === null;
}

/** Null: no holder has reported. */
function encode(
  networkId: Id,
  form: InstalledForm,
  holders: readonly KeyHolder[],
  byHolder: readonly HolderReport[],
): Piece | null {
  if (!byHolder.some(Boolean)) return null;
  if (form === "packed") return makePiece([packInstalled(networkId, byHolder)]);
  return cutInstalled(
    networkId,
    holders.flatMap(({ nodeId }, place) => byHolder[place] ? { nodeId, ...byHolder[place] } : []),
  );
}

function isSame(old: ReportedEpochs, now: ReportedEpochs): boolean {
  return old.upTo === now.upTo && equalNumbers(old.installed, now.installed) &&
    JSON.stringify(old.except) === JSON.stringify(now.except) &&
    old.oldestSending === now.oldestSending && old.wantsAfter === now.wantsAfter &&
    `${old.wantsFor}` === `${now.wantsFor}`;
}

/** Whether a node with the report `one` receives all that peers would send to it after the report `other`. */
function covers(one: HolderReport, other: HolderReport): boolean {
  if (one === null || other === null) return other === null;
  return one.upTo >= other.upTo && other.epochs.every((epoch) => one.epochs.includes(epoch)) &&
    (one.except ?? []).every(({ nodeId, epoch }) =>
      other.except?.some((known) => known.nodeId === nodeId && known.epoch === epoch)
    );
}

/** A member has not installed an epoch while its kernel refuses one of the SAs. */
function withWholeEpochs(report: ReportedEpochs | null): ReportedEpochs | null {
  if (report?.except === undefined) return report;
  const partial = new Set(report.except.map(({ epoch }) => epoch));
  return { ...report, installed: report.installed.filter((epoch) => !partial.has(epoch)) };
}

/** Only live epochs: peers need not know when the SAs of a retired one are gone. */
function shownOf(report: ReportedEpochs | null, keys: NetworkKeys): HolderReport {
  if (report === null) return null;
  const { installed, upTo, except } = report;
  const epochs = keys.epochs.map(({ epoch }) => epoch).filter((epoch) => installed.includes(epoch));
  return { epochs: epochs.reverse(), upTo, ...(except && { except }) };
}
