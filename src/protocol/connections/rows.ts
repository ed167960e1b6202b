import type { ConnectionEnd, ConnectionKind, ConnectionRow, RowParty } from "../../model/mod.ts";
import { CONNECTION_SEARCH } from "../mod.ts";

/** Maximum number of rows that a search holds in memory. */
const MAX_ROWS = 20_000;

/** The fields of a row that add up. */
type Amounts = Omit<ConnectionRow, "from" | "to" | "protocol" | "port" | "verdict">;

/** A row for connections of one kind. */
export function rowOf(kind: ConnectionKind, amounts: Amounts): ConnectionRow {
  return {
    from: rowPartyOf(kind.from),
    to: rowPartyOf(kind.to),
    protocol: kind.protocol ?? null,
    port: kind.port ?? null,
    verdict: kind.verdict,
    ...amounts,
  };
}

/** Adds up rows. A party with a name is the same at all of its addresses. Beyond a limit, the smallest rows are dropped. */
export class RowTotals {
  #rows = new Map<string, ConnectionRow>();
  #hasDropped = false;

  /** Adds a row to the one with the same parties, port and verdict. */
  add(row: ConnectionRow): void {
    const key = keyOf(row);
    const before = this.#rows.get(key);
    this.#rows.set(key, before === undefined ? row : sumOf(before, row));
    if (this.#rows.size <= MAX_ROWS) return;
    this.#rows = new Map(this.#ordered().slice(0, MAX_ROWS / 2));
    this.#hasDropped = true;
  }

  /** The rows with the most bytes, and then with the most connections. */
  largest(max: number): { readonly rows: readonly ConnectionRow[]; readonly truncated: boolean } {
    const rows = this.#ordered().slice(0, max).map(([, row]) => row);
    return { rows, truncated: this.#hasDropped || this.#rows.size > max };
  }

  #ordered(): [string, ConnectionRow][] {
    return [...this.#rows].sort(([key, one], [otherKey, other]) =>
      bytesOf(other) - bytesOf(one) || other.connections - one.connections ||
      (key < otherKey ? -1 : 1)
    );
  }
}

function rowPartyOf({ kind, name, ip, candidates, nodeId }: ConnectionEnd): RowParty {
  const party = { kind, name: name ?? null, addresses: ip === undefined ? [] : [ip] };
  return {
    ...party,
    ...(candidates && { candidates }),
    ...(nodeId !== undefined && { nodeIds: [nodeId] }),
  };
}

function keyOf({ from, to, protocol, port, verdict }: ConnectionRow): string {
  return `${keyOfParty(from)} ${keyOfParty(to)} ${protocol} ${port} ${verdict}`;
}

function keyOfParty({ kind, name, addresses, candidates }: RowParty): string {
  return `${kind} ${name ?? addresses[0]} ${candidates ?? ""}`;
}

function bytesOf({ sentBytes = 0, receivedBytes = 0 }: ConnectionRow): number {
  return sentBytes + receivedBytes;
}

function sumOf(one: ConnectionRow, other: ConnectionRow): ConnectionRow {
  const both = <Value>(left: Value | undefined, right: Value | undefined, join: Join<Value>) =>
    left === undefined || right === undefined ? left ?? right : join(left, right);
  return {
    from: joinParties(one.from, other.from),
    to: joinParties(one.to, other.to),
    protocol: one.protocol,
    port: one.port,
    verdict: one.verdict,
    connections: plus(one.connections, other.connections),
    sentBytes: both(one.sentBytes, other.sentBytes, plus),
    receivedBytes: both(one.receivedBytes, other.receivedBytes, plus),
    firstSeen: both(one.firstSeen, other.firstSeen, (a, b) => a < b ? a : b),
    lastSeen: both(one.lastSeen, other.lastSeen, (a, b) => a > b ? a : b),
    clientPorts: both(one.clientPorts, other.clientPorts, sampleOf),
  };
}

type Join<Value> = (one: Value, other: Value) => Value;

function plus(one: number, other: number): number {
  return Math.min(one + other, Number.MAX_SAFE_INTEGER);
}

function joinParties(one: RowParty, other: RowParty): RowParty {
  const addresses = sampleOf(one.addresses, other.addresses);
  const nodeIds = one.nodeIds && other.nodeIds
    ? sampleOf(one.nodeIds, other.nodeIds)
    : one.nodeIds ?? other.nodeIds;
  if (addresses === one.addresses && nodeIds === one.nodeIds) return one;
  return { ...one, addresses, ...(nodeIds && { nodeIds }) };
}

/** The first few distinct items. It returns `one` itself if that gains nothing. */
function sampleOf<Item>(one: readonly Item[], other: readonly Item[]): readonly Item[] {
  const { samples } = CONNECTION_SEARCH;
  if (one.length >= samples || other.every((item) => one.includes(item))) return one;
  return [...new Set([...one, ...other])].slice(0, samples);
}
