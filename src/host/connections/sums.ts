/** Adds up sums, and keeps a flood from filling the log. Pure. */
import type { ConnectionEnd, ConnectionKind, ConnectionSum } from "../../model/mod.ts";

/** Maximum number of ports between two addresses that do not look like a scan. */
const PORTS_PER_PAIR = 16;
const VARIOUS: ConnectionEnd = { kind: "various" };

/**
 * The steps by which sums lose detail, each with its share of the lines: first the port, then the end that is not the workload,
 * and then all. No operator's patterns match `*`, so the last step shows a limited operator nothing that was hidden from it.
 */
const STEPS: readonly (readonly [share: number, blur: (sum: ConnectionSum) => ConnectionSum])[] = [
  [0.85, (sum) => ({ ...sum, port: undefined })],
  [0.05, (sum) => {
    const end = sum.direction === "outbound" ? "to" : "from";
    const party = sum[end].kind === "outside" ? { kind: "outside" } : VARIOUS;
    return { ...sum, protocol: undefined, [end]: party };
  }],
  [
    0.05,
    (sum) => ({ ...sum, from: VARIOUS, to: VARIOUS, otherNetworks: sum.otherNetworks && ["*"] }),
  ],
];

/** Equal for equal kinds. No name has a space. */
export function keyOf(kind: ConnectionKind): string {
  const { from, to, protocol, port, verdict, direction, otherNetworks } = kind;
  return `${keyOfParty(from)} ${
    keyOfParty(to)
  } ${protocol} ${port} ${verdict} ${direction} ${otherNetworks}`;
}

/** The first, with the counts of both. */
export function plus<Sum extends ConnectionSum>(one: Sum, other: ConnectionSum): Sum {
  return {
    ...one,
    connections: one.connections + other.connections,
    sentBytes: one.sentBytes + other.sentBytes,
    sentPackets: one.sentPackets + other.sentPackets,
    receivedBytes: one.receivedBytes + other.receivedBytes,
    receivedPackets: one.receivedPackets + other.receivedPackets,
  };
}

/** One sum for each kind. */
export function merged(sums: readonly ConnectionSum[]): readonly ConnectionSum[] {
  const byKind = new Map<string, ConnectionSum>();
  for (const sum of sums) {
    const key = keyOf(sum);
    const before = byKind.get(key);
    byKind.set(key, before === undefined ? sum : plus(before, sum));
  }
  return [...byKind.values()];
}

/**
 * At most about `max` sums, with the same totals. Traffic within the network keeps its details first, and then the sums with the
 * most bytes. The ports of a scan come last. It returns its argument if that is short enough.
 */
export function condensed(sums: readonly ConnectionSum[], max: number): readonly ConnectionSum[] {
  const kept: ConnectionSum[] = [];
  let rest = sums;
  for (const [share, blur] of STEPS) {
    if (kept.length + rest.length <= max) break;
    const ranked = byImportance(rest);
    const count = Math.floor(max * share);
    kept.push(...ranked.slice(0, count));
    rest = merged(ranked.slice(count).map(blur));
  }
  return rest === sums ? sums : merged([...kept, ...rest]);
}

function byImportance(sums: readonly ConnectionSum[]): readonly ConnectionSum[] {
  const bytesOf = (sum: ConnectionSum): number => sum.sentBytes + sum.receivedBytes;
  const ports = new Map<string, number>();
  const tiers: [ConnectionSum[], ConnectionSum[], ConnectionSum[]] = [[], [], []];
  for (
    const sum of sums.toSorted((a, b) => bytesOf(b) - bytesOf(a) || b.connections - a.connections)
  ) {
    const pair = `${sum.from.ip} ${sum.to.ip}`;
    const rank = ports.get(pair) ?? 0;
    ports.set(pair, rank + 1);
    // A machine on a routed LAN can use any source address of that LAN.
    const isInner = sum.direction === "internal" && sum.from.kind !== "lan" &&
      sum.to.kind !== "lan";
    tiers[rank >= PORTS_PER_PAIR ? 2 : isInner ? 0 : 1].push(sum);
  }
  return tiers.flat();
}

function keyOfParty({ kind, ip, name, aliases, candidates, nodeId }: ConnectionEnd): string {
  return `${kind} ${ip} ${name} ${aliases} ${candidates} ${nodeId}`;
}
