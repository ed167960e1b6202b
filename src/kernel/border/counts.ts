/** The kernel counts by the addresses that it sees. The leader knows a workload by its address on the network. */
import { type Cidr, type Id, IpAddress } from "../../base/mod.ts";
import type { NftElement, NftSetId } from "../../lib/netlink/mod.ts";
import type { BorderDirection, RefusedConnections, RuleCounts } from "../../model/mod.ts";
import {
  BORDER_DIRECTIONS,
  isOutsideName,
  MAX_RULES,
  UNKNOWN_ADDRESS,
} from "../../protocol/mod.ts";
import { listKinds } from "../rules/mod.ts";
import type { Subject } from "./lookups.ts";
import type { ResolvedNames, WorkloadNames } from "./resolved_names.ts";
import { refusedSet } from "./table.ts";

/** Maximum number of addresses whose counts outlast their workloads, so that jobs are listed. */
const MAX_ENDED = 256;

interface Holder {
  readonly subject: Subject;
  readonly names: ResolvedNames;
}

/** The last workload at each address of one table. */
export class BorderCounts {
  /** Those that have ended first. */
  readonly #holders = new Map<string, Holder>();

  /** Notes the present subjects. @returns the addresses whose counts have to go */
  note(subjects: readonly Subject[], names: WorkloadNames): ReadonlySet<string> {
    const passed = new Set<string>();
    for (const subject of subjects) {
      const address = `${subject.address}`;
      const before = this.#holders.get(address)?.subject.workload;
      const { id, title } = subject.workload;
      if (before !== undefined && before.id !== id && before.title !== title) passed.add(address);
      this.#holders.delete(address);
      this.#holders.set(address, { subject, names: names.of(subject.workload) });
    }
    for (const address of [...this.#holders.keys()].slice(0, -subjects.length - MAX_ENDED)) {
      this.#holders.delete(address);
      passed.add(address);
    }
    return passed;
  }

  /** The connections and the DNS queries that no rule of a network has allowed. */
  list(
    networkId: Id,
    proxies: readonly Cidr[],
    read: (set: NftSetId) => readonly NftElement[],
  ): readonly RefusedConnections[] {
    const withQueries = new Set<ResolvedNames>();
    return BORDER_DIRECTIONS.flatMap((direction) => {
      const kinds = Map.groupBy(
        listKinds([...read(refusedSet(direction, 4)), ...read(refusedSet(direction, 6))]),
        ({ source }) => source,
      );
      return [...this.#holders].flatMap(([address, { subject, names }]) => {
        const ip = addressOn(networkId, subject, direction);
        if (ip === undefined) return [];
        const own = kinds.get(address) ?? [];
        if (direction === "ingress") return own.map((kind) => asIngress(kind, ip, proxies));
        const queries = withQueries.has(names) ? [] : refusedQueries(names, ip);
        withQueries.add(names);
        return [...asEgress(own, ip, names), ...queries];
      });
    });
  }
}

/** The sum of the tables of one host; null: there is none. */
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

function addressOn(
  networkId: Id,
  subject: Subject,
  direction: BorderDirection,
): string | undefined {
  if (!subject[direction]?.networkIds.includes(networkId)) return undefined;
  return subject.workload.endpoints.find((one) => one.networkId === networkId)?.ip;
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

/** Of several names with one address, the latest stands for it. */
function asEgress(
  kinds: readonly RefusedConnections[],
  ip: string,
  names: ResolvedNames,
): readonly RefusedConnections[] {
  if (kinds.length === 0) return [];
  const byAddress = new Map(
    names.all.filter(({ name }) => isOutsideName(name)).map((one) => [`${one.address}`, one.name]),
  );
  return kinds.map((kind) => {
    const name = byAddress.get(kind.destination);
    return { ...kind, direction: "egress", source: ip, ...(name !== undefined && { name }) };
  });
}

function refusedQueries({ refused }: ResolvedNames, source: string): readonly RefusedConnections[] {
  const query = { source, destination: UNKNOWN_ADDRESS, protocol: 0, port: null };
  return [...refused].map(([name, count]) => ({ ...query, direction: "egress", name, count }));
}
