/** The kernel counts by the addresses that it sees, and those pass on. So its counts are soon taken out, and kept by names. */
import { type Cidr, type Id, IpAddress } from "../../base/mod.ts";
import type { BorderDirection, RefusedConnections, RuleCounts } from "../../model/mod.ts";
import { MAX_RULES, UNKNOWN_ADDRESS } from "../../protocol/mod.ts";
import type { Subject } from "./lookups.ts";
import type { ResolvedNames } from "./resolved_names.ts";

/** Maximum number of kinds on one host. Beyond it, the workloads with the most lose their oldest. */
const MAX_KINDS = 4096;
/** Maximum number of names under which one connection is listed. */
const MAX_NAMES = 8;

/** A kind of connection or query, and the network that lists it. */
export type CountedKind = readonly [networkId: Id, kind: RefusedConnections];

/** What no rule has allowed of one workload since the last reading. */
export interface BorderRefusals {
  readonly workload: Subject["workload"];
  readonly direction: BorderDirection;
  /** Absent: the workload is no longer judged. */
  readonly action: "count" | "deny" | undefined;
  /** Each has the other end as its destination. One with a name is a DNS query. */
  readonly kinds: readonly RefusedConnections[];
}

/** What no rule has allowed at the borders of this host's networks. It outlasts workloads, and the host's last one on a network. */
export class BorderCounts {
  /** Whether it has changed since it was saved. */
  hasChanged = false;
  /** Also gets each reading, before it is added up. */
  onRefused: ((refusals: BorderRefusals) => void) | undefined;
  /** The latest last. */
  readonly #kinds = new Map<string, CountedKind>();

  get isEmpty(): boolean {
    return this.#kinds.size === 0;
  }

  get all(): readonly CountedKind[] {
    return [...this.#kinds.values()];
  }

  /** @param how `once`: a kind that is known may have these connections already */
  add(added: readonly CountedKind[], how: "add" | "once" = "add"): void {
    for (const [networkId, kind] of added) {
      const key = keyOf(networkId, kind);
      if (how === "once" && this.#kinds.has(key)) continue;
      const count = (this.#kinds.get(key)?.[1].count ?? 0) + kind.count;
      this.#kinds.delete(key);
      this.#kinds.set(key, [networkId, { ...kind, count }]);
      this.hasChanged = true;
    }
    if (this.#kinds.size <= MAX_KINDS) return;
    const byWorkload = Map.groupBy(
      this.#kinds,
      ([, [networkId, kind]]) => `${networkId} ${workloadOf(kind)}`,
    );
    const ranked = [...byWorkload.values()].flatMap((own) =>
      own.toReversed().map(([key], rank) => ({ key, rank }))
    );
    for (
      const { key } of ranked.toReversed().sort((one, other) => one.rank - other.rank).slice(
        MAX_KINDS * 3 / 4,
      )
    ) {
      this.#kinds.delete(key);
    }
  }

  /** Forgets the networks that this host knows to have no border. */
  forget(isOpen: (networkId: Id) => boolean): void {
    for (const [key, [networkId]] of this.#kinds) {
      if (isOpen(networkId)) this.hasChanged = this.#kinds.delete(key);
    }
  }

  has(networkId: Id): boolean {
    return this.#kinds.values().some(([id]) => id === networkId);
  }

  /** Null: there is nothing. */
  of(networkId: Id): RuleCounts | null {
    const refused = this.all.flatMap(([id, kind]) => id === networkId ? [kind] : []);
    const refusedCount = refused.reduce((sum, { count }) => sum + count, 0);
    return refused.length === 0 ? null : { allowed: {}, refused, refusedCount };
  }
}

/**
 * What the kernel has counted of one subject, for each network that lists it.
 *
 * @param kinds each has the subject as its source
 * @param namesAt the names for which the workload has got an address, the latest last
 */
export function kindsOf(
  subject: Subject,
  direction: BorderDirection,
  kinds: readonly RefusedConnections[],
  { proxies, namesAt }: {
    readonly proxies: readonly Cidr[];
    readonly namesAt: (address: string) => readonly string[];
  },
): readonly CountedKind[] {
  return subject.workload.endpoints.filter(({ networkId }) =>
    subject[direction]?.networkIds.includes(networkId)
  )
    .flatMap(({ networkId, ip, ruleName }) =>
      kinds.flatMap((kind) =>
        direction === "ingress" ? asIngress(kind, ip, proxies) : asEgress(kind, ip, namesAt)
      )
        .map((
          kind,
        ): CountedKind => [networkId, {
          ...kind,
          ...(ruleName !== undefined && { workload: ruleName }),
        }])
    );
}

/** Takes a workload's refused queries. */
export function takeQueries({ refused }: ResolvedNames): readonly RefusedConnections[] {
  const query = { source: UNKNOWN_ADDRESS, destination: UNKNOWN_ADDRESS, protocol: 0, port: null };
  const taken = [...refused].map(([name, count]) => ({ ...query, name, count }));
  refused.clear();
  return taken;
}

/** The sum of the counts of one host; null: there is none. */
export function sumOfCounts(all: readonly (RuleCounts | null)[]): RuleCounts | null {
  const parts = all.filter((one) => one !== null);
  if (parts.length === 0) return null;
  const allowed: Record<string, number> = {};
  for (const [id, count] of parts.flatMap((one) => Object.entries(one.allowed))) {
    if (count > 0) allowed[id] = (allowed[id] ?? 0) + count;
  }
  return {
    allowed,
    refused: parts.flatMap(({ refused }) => refused).sort((a, b) => b.count - a.count)
      .slice(0, MAX_RULES.refusedKinds),
    refusedCount: parts.reduce((sum, { refusedCount }) => sum + refusedCount, 0),
  };
}

function asIngress(
  kind: RefusedConnections,
  ip: string,
  proxies: readonly Cidr[],
): RefusedConnections {
  const isProxy = proxies.some((one) => one.contains(IpAddress.parse(kind.destination)));
  const source = isProxy ? UNKNOWN_ADDRESS : kind.destination;
  return { ...kind, direction: "ingress", source, destination: ip };
}

/** Nothing tells which of several names at an address was meant, and each needs its rule. */
function asEgress(
  kind: RefusedConnections,
  ip: string,
  namesAt: (address: string) => readonly string[],
): readonly RefusedConnections[] {
  const own = { ...kind, direction: "egress", source: ip } as const;
  const names = namesAt(kind.destination).slice(-MAX_NAMES);
  return names.length === 0 ? [own] : names.map((name) => ({ ...own, name }));
}

function workloadOf({ workload, direction, source, destination }: RefusedConnections): string {
  return workload ?? (direction === "ingress" ? destination : source);
}

/** The addresses of a name change, and the latest stands for all. */
function keyOf(networkId: Id, kind: RefusedConnections): string {
  const { direction, source, destination, name, protocol, port } = kind;
  return [
    networkId,
    workloadOf(kind),
    direction,
    name ?? (direction === "ingress" ? source : destination),
    protocol,
    port,
  ].join(" ");
}
