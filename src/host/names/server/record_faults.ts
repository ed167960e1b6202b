/** Finds DNS records that give this host's workloads an answer that they do not expect. Pure. */
import { isSameJson } from "../../../base/mod.ts";
import type { DnsRecord, KnownFault } from "../../../model/mod.ts";
import { isAddressTarget, unqualifiedName } from "../../../protocol/mod.ts";
import { isSameHolder } from "./clashes.ts";
import type { NameClient, NamedEndpoint, NamedNetwork } from "./directory.ts";

/** What a name leads to on one network. A workload has a different address on each, so addresses alone cannot be compared. */
interface Target {
  readonly addresses: readonly string[];
  readonly workloads: readonly NamedEndpoint[];
}

/** The names that are a record on one of a workload's networks, and lead elsewhere on another. Each pair of networks is compared once. */
export function findRecordClashes(workloads: readonly NameClient[]): readonly KnownFault[] {
  const byPair = new Map<string, readonly KnownFault[]>();
  for (const { title, networks } of workloads) {
    for (const [at, first] of networks.entries()) {
      for (const hidden of networks.slice(at + 1)) {
        byPair.getOrInsertComputed(
          `${first.id} ${hidden.id}`,
          () =>
            clashingNames(first, hidden).map((name) => ({
              code: "record-clash",
              subject: title,
              arguments: { name, network: first.name, hidden: hidden.name },
            })),
        );
      }
    }
  }
  return [...byPair.values()].flat();
}

/**
 * The wildcards that match every name which a resolver tries in the host's search domains first.
 *
 * @param readNdots returns the host's option, if it has one. Without it, runtimes give their containers `ndots:0`.
 */
export function findCapturingWildcards(
  containers: readonly NameClient[],
  domains: readonly string[],
  readNdots: () => number | null,
): readonly KnownFault[] {
  return [...new Set(containers.flatMap(({ networks }) => networks))].flatMap((network) =>
    domains.flatMap((domain): KnownFault[] => {
      const record = network.records.wildcardFor(`*.${domain}`);
      const ndots = record && readNdots();
      return record === undefined || !ndots ? [] : [{
        code: "wildcard-captures",
        subject: network.name,
        arguments: { record: record.name, domain, ndots: `${ndots}` },
      }];
    })
  );
}

function clashingNames(first: NamedNetwork, second: NamedNetwork): readonly string[] {
  const [ofFirst, ofSecond] = [recordsByName(first), recordsByName(second)];
  return [...new Set([...ofFirst.keys(), ...ofSecond.keys()])].filter((name) => {
    const one = targetOf(name, first, ofFirst.get(name));
    const other = targetOf(name, second, ofSecond.get(name));
    return one !== null && other !== null && !isSameTarget(one, other);
  });
}

function recordsByName({ records }: NamedNetwork): ReadonlyMap<string, DnsRecord> {
  return new Map(records.all.map((record) => [record.name, record]));
}

/** Null: the network has no such name. */
function targetOf(name: string, network: NamedNetwork, record?: DnsRecord): Target | null {
  if (record === undefined && !network.has(name)) return null;
  const to = record === undefined ? [name] : network.records.endOf(record)?.to ?? [];
  const addresses = to.filter(isAddressTarget).toSorted();
  const workloads = to.flatMap((one) => network.holdersOf(unqualifiedName(one, network.name)));
  return { addresses, workloads };
}

/** Whether the first target leads only to what the second leads to. */
function isSameTarget(one: Target, other: Target): boolean {
  return isSameJson(one.addresses, other.addresses) &&
    (one.workloads.length > 0 || other.workloads.length === 0) &&
    one.workloads.every((own) => other.workloads.some((twin) => isSameHolder(own, twin)));
}
