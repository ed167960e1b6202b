/** The answers that a network's DNS records give. Pure. */
import type { DnsRecord } from "../../../model/mod.ts";
import { findWildcard, HOST_NAMES, isAddressTarget } from "../../../protocol/mod.ts";
import { addressRecord, type NamedNetwork } from "./directory.ts";
import type { AnswerRecord } from "./message.ts";

/** A record on one of the client's networks. */
export interface MatchedRecord {
  readonly network: NamedNetwork;
  readonly record: DnsRecord;
}

/** Finds the addresses of a workload or service on one network. Null: the network does not know the name. */
type FindWorkload = (name: string, network: NamedNetwork) => readonly AnswerRecord[] | null;

/** The addresses of each record that points to addresses. */
const fixedAddresses = new WeakMap<DnsRecord, readonly AnswerRecord[]>();

/** The wildcard that answers a name which nothing else has. The names of a container's host stay with its runtime. */
export function matchWildcard(
  name: string,
  networks: readonly NamedNetwork[],
): MatchedRecord | undefined {
  return HOST_NAMES.includes(name)
    ? undefined
    : findWildcard(name, networks, ({ records }) => records);
}

/**
 * The addresses that a record leads to; none while its target is down. Answers have no CNAME, because glibc does not follow one
 * by itself.
 */
export function addressesOfRecord(
  { network, record }: MatchedRecord,
  findWorkload: FindWorkload,
): readonly AnswerRecord[] {
  const end = network.records.endOf(record);
  const [target] = end?.to ?? [];
  if (end === undefined || target === undefined) return [];
  if (isAddressTarget(target)) {
    const addresses = fixedAddresses.get(end) ?? end.to.map(addressRecord);
    fixedAddresses.set(end, addresses);
    return addresses;
  }
  // A spoke chooses its workloads' names itself, so only `NAME.SITE.NETWORK` leads to one.
  const hubs = network.withoutSpokes;
  const suffix = `.${network.name}`;
  if (!target.endsWith(suffix)) return findWorkload(target, hubs) ?? [];
  const short = target.slice(0, -suffix.length);
  return findWorkload(short, hubs) ?? findWorkload(target, hubs) ??
    network.addressesInSpoke(short) ?? [];
}

/** Whether a record of these networks covers a name, even if a workload's name takes precedence. */
export function hasRecordFor(name: string, networks: readonly NamedNetwork[]): boolean {
  return matchWildcard(name, networks) !== undefined ||
    networks.some(({ records, name: network }) =>
      records.exact(name) !== undefined ||
      (name.endsWith(`.${network}`) &&
        records.exact(name.slice(0, -network.length - 1)) !== undefined)
    );
}
