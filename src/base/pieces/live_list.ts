import { cutIntoRuns, endsPiece, makePiece, type Piece } from "./piece.ts";

/** How the items of a list follow from objects that never change. */
export interface ListSources<Source> {
  /** Those of one group, as they are now. Each source is in one group. */
  ofGroup(group: string): readonly Source[];
  /** Decides where the list is cut. */
  idOf(source: Source): string;
  /** Orders the list, and is different for each source. By default it is the id. */
  placeOf?(source: Source): string | number;
  /** Stands for all that the item shows beside its source. It is compared by identity. */
  stampOf?(source: Source): unknown;
  /** The same for what all items show. */
  context?(): unknown;
  /** The item. */
  show(source: Source): object;
  /** A number that follows from the item, for {@linkcode LiveList.highestRank}. */
  rankOf?(source: Source): number;
}

/** A source, and what its item was made from. */
interface Entry<Source> {
  readonly source: Source;
  readonly place: string | number;
  readonly stamp: unknown;
  readonly context: unknown;
}

/** The entries of one piece. */
interface Run<Source> {
  readonly entries: readonly Entry<Source>[];
  readonly piece: Piece;
  readonly highestRank: number;
}

/**
 * A list in the pieces of `cutList`. It is told which groups of its sources may have changed, and looks at no others.
 * So one more item costs one hash, in a list of any length.
 */
export class LiveList<Source extends object> {
  readonly #sources: ListSources<Source>;
  readonly #groups = new Map<string, readonly Entry<Source>[]>();
  readonly #stale: Set<string>;
  #runs: readonly Run<Source>[] = [];

  /** Nothing is made before it is read. @param groups all that may have sources now */
  constructor(sources: ListSources<Source>, groups: Iterable<string>) {
    this.#sources = sources;
    this.#stale = new Set(groups);
  }

  /** As of now. Only those that have changed are new objects. */
  get pieces(): readonly Piece[] {
    return this.#current().map(({ piece }) => piece);
  }

  /** In the order of the list. */
  get sources(): readonly Source[] {
    const sources: Source[] = [];
    for (const { entries } of this.#current()) for (const one of entries) sources.push(one.source);
    return sources;
  }

  /** 0 in an empty list. */
  get highestRank(): number {
    return this.#current().reduce((most, { highestRank }) => Math.max(most, highestRank), 0);
  }

  /** The sources of a group, their stamps or the context may have changed. */
  touch(group: string): void {
    this.#stale.add(group);
  }

  #current(): readonly Run<Source>[] {
    if (this.#stale.size === 0) return this.#runs;
    const removed = new Set<Entry<Source>>();
    const added: Entry<Source>[] = [];
    for (const group of this.#stale) this.#readGroup(group, removed, added);
    this.#stale.clear();
    if (removed.size + added.length > 0) this.#runs = this.#cut(removed, added);
    return this.#runs;
  }

  #readGroup(group: string, removed: Set<Entry<Source>>, added: Entry<Source>[]): void {
    const { ofGroup, idOf, placeOf = idOf, stampOf } = this.#sources;
    const context = this.#sources.context?.();
    const before = new Map(this.#groups.get(group)?.map((entry) => [entry.source, entry]));
    const entries = ofGroup(group).map((source) => {
      const [known, stamp] = [before.get(source), stampOf?.(source)];
      if (known !== undefined && known.stamp === stamp && known.context === context) {
        before.delete(source);
        return known;
      }
      const entry = { source, place: placeOf(source), stamp, context };
      added.push(entry);
      return entry;
    });
    for (const entry of before.values()) removed.add(entry);
    if (entries.length > 0) this.#groups.set(group, entries);
    else this.#groups.delete(group);
  }

  #cut(removed: ReadonlySet<Entry<Source>>, added: readonly Entry<Source>[]): Run<Source>[] {
    const idOf = ({ source }: Entry<Source>): string => this.#sources.idOf(source);
    const changed = Map.groupBy([...removed, ...added], ({ place }) => this.#runAt(place));
    const runs: Run<Source>[] = [];
    /** Those after the last cut. */
    let open: readonly Entry<Source>[] = [];
    for (let at = 0; at < Math.max(1, this.#runs.length); at++) {
      const run = this.#runs[at];
      if (run !== undefined && open.length === 0 && !changed.has(at)) {
        runs.push(run);
        continue;
      }
      const entries = [...open, ...run?.entries ?? [], ...changed.get(at) ?? []]
        .filter((entry) => !removed.has(entry))
        .sort((one, other) => one.place < other.place ? -1 : 1);
      const [cut, last] = [cutIntoRuns(entries, idOf), entries.at(-1)];
      open = last === undefined || endsPiece(idOf(last)) ? [] : cut.at(-1) ?? [];
      for (const some of cut) if (some !== open) runs.push(this.#make(some));
    }
    return open.length === 0 ? runs : [...runs, this.#make(open)];
  }

  /** The index of the first run that does not end before a place, or else of the last one. */
  #runAt(place: string | number): number {
    let [low, high] = [0, this.#runs.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#runs[middle]?.entries.at(-1)?.place ?? place) < place) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #make(entries: readonly Entry<Source>[]): Run<Source> {
    const { show, rankOf = () => 0 } = this.#sources;
    return {
      entries,
      piece: makePiece(entries.map(({ source }) => show(source))),
      highestRank: entries.reduce((most, { source }) => Math.max(most, rankOf(source)), 0),
    };
  }
}
