/** Which DNS record of a network matches a name, and where it leads. Pure. */
import type { DnsRecord } from "../../model/mod.ts";
import { isAddressTarget, isWildcard, MAX_RECORDS } from "./syntax.ts";

/** A network, as far as its records need it. */
export interface WithRecords {
  /** The network's name. */
  readonly name: string;
  /** Absent if it has none. */
  readonly records?: readonly DnsRecord[] | undefined;
}

/** A list of records is never modified, and belongs to one network. */
const indexes = new WeakMap<readonly DnsRecord[], RecordIndex>();

/** The records of one network. A lookup costs the same however many there are. */
export class RecordIndex {
  static readonly #EMPTY = new RecordIndex("", []);
  /** Ordered by name. */
  readonly all: readonly DnsRecord[];
  readonly #suffix: string;
  readonly #exact = new Map<string, DnsRecord>();
  /** By the domain after `*.`. */
  readonly #wildcards = new Map<string, DnsRecord>();

  private constructor(networkName: string, records: readonly DnsRecord[]) {
    this.all = records;
    this.#suffix = `.${networkName}`;
    for (const record of records) {
      if (isWildcard(record.name)) this.#wildcards.set(record.name.slice(2), record);
      else this.#exact.set(record.name, record);
    }
  }

  /** The index of a network's records. It is built once for each list. */
  static of({ name, records }: WithRecords): RecordIndex {
    if (records === undefined) return RecordIndex.#EMPTY;
    const index = indexes.get(records) ?? new RecordIndex(name, records);
    indexes.set(records, index);
    return index;
  }

  /** Whether any of the records is a wildcard. */
  get hasWildcards(): boolean {
    return this.#wildcards.size > 0;
  }

  /** The record with exactly this name. */
  exact(name: string): DnsRecord | undefined {
    return this.#exact.get(name);
  }

  /** The wildcard with the longest suffix of this name. It matches at any depth, but not its own domain. */
  wildcardFor(name: string): DnsRecord | undefined {
    if (this.#wildcards.size === 0) return undefined;
    for (let dot = name.indexOf("."); dot >= 0; dot = name.indexOf(".", dot + 1)) {
      const record = this.#wildcards.get(name.slice(dot + 1));
      if (record !== undefined) return record;
    }
    return undefined;
  }

  /**
   * A record and those that its target leads through. The chain is longer than `MAX_RECORDS.chain` if it loops or is too long.
   * A target that ends in the network's name always means a workload or a service.
   */
  chainFrom(record: DnsRecord): readonly DnsRecord[] {
    const chain = [record];
    for (let next = this.#next(record); next !== undefined; next = this.#next(next)) {
      if (chain.push(next) > MAX_RECORDS.chain) break;
    }
    return chain;
  }

  /** The last record of that chain, which points to addresses or to a workload or service. Undefined: the chain does not end. */
  endOf(record: DnsRecord): DnsRecord | undefined {
    const chain = this.chainFrom(record);
    return chain.length > MAX_RECORDS.chain ? undefined : chain.at(-1);
  }

  #next({ to: [target = ""] }: DnsRecord): DnsRecord | undefined {
    if (isAddressTarget(target) || target.endsWith(this.#suffix)) return undefined;
    return this.exact(target) ?? this.wildcardFor(target);
  }
}

/** The wildcard with the longest suffix of a name on any of these networks. Among equals, the first network wins. */
export function findWildcard<Network>(
  name: string,
  networks: readonly Network[],
  indexOf: (network: Network) => RecordIndex,
): { readonly network: Network; readonly record: DnsRecord } | undefined {
  let best: { network: Network; record: DnsRecord } | undefined;
  for (const network of networks) {
    const record = indexOf(network).wildcardFor(name);
    if (record !== undefined && record.name.length > (best?.record.name.length ?? 0)) {
      best = { network, record };
    }
  }
  return best;
}
