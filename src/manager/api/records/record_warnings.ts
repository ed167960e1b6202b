/** What may surprise the author of a DNS record. */
import { isSameJson } from "../../../base/mod.ts";
import type { DnsRecord, Network, NetworkPut } from "../../../model/mod.ts";
import { isWildcard, Level, RecordIndex, unqualifiedName } from "../../../protocol/mod.ts";
import type { View } from "../control.ts";
import { hostsBelow } from "../older_hosts.ts";
import { TargetNames } from "./record_targets.ts";

type State = View["state"];

/** The warnings for one record. @param before its network before the change */
export function warningsOfChange(state: State, before: Network, record: DnsRecord): string[] {
  const network = state.networks.get(before.id);
  if (network === undefined) return [];
  const replaced = before.records?.find(({ name }) => name === record.name)?.to;
  return [
    ...replaced === undefined || isSameJson(replaced, record.to)
      ? []
      : [`This replaces the previous target of ${record.name}: ${replaced.join(", ")}.`],
    ...warningsOfRecord(network, record, new TargetNames(state, network)),
    ...warningsOfHosts(state, network),
  ];
}

/** The warnings for the records of a specification. @param network as the specification leaves it */
export function warningsOfRecords(state: State, network: Network, put: NetworkPut): string[] {
  const before = state.networks.get(network.id);
  if (before === undefined || !put.records?.length) return [];
  // A file comes before its workloads, so only new records on a network that is in use are checked.
  const isInUse = state.nodesOfNetwork(network.id).length > 0;
  const stored = new Map(before.records?.map(({ name, to }) => [name, to]));
  const names = new TargetNames(state, network, put.services);
  return [
    ...(network.records ?? []).filter(({ name, to }) =>
      isInUse && !isSameJson(stored.get(name), to)
    ).flatMap((record) => warningsOfRecord(network, record, names)),
    ...warningsOfHosts(state, network),
  ];
}

function warningsOfRecord(network: Network, record: DnsRecord, names: TargetNames): string[] {
  const target = names.missingTargetOf(record);
  const warnings: string[] = [];
  if (target !== undefined) {
    const name = unqualifiedName(target, network.name);
    const mayBeExternal = name === target && name.includes(".");
    warnings.push(
      `${record.name} does not resolve until a workload or service on ${network.name} is ` +
        `called ${name}.` +
        (mayBeExternal ? " A record cannot point to an external name." : ""),
    );
  }
  const [, next] = RecordIndex.of(network).chainFrom(record);
  const [given = ""] = record.to;
  if (next !== undefined && isWildcard(next.name) && names.has(given)) {
    warnings.push(
      `${record.name} follows the wildcard ${next.name}. To point it to the workload or ` +
        `service ${given}, write its target as ${given}.${network.name}`,
    );
  }
  if (names.has(record.name)) {
    warnings.push(`The record ${record.name} overrides the workload or service of that name.`);
  }
  return warnings;
}

function warningsOfHosts(state: State, network: Network): string[] {
  const { length, 0: first } = hostsBelow(Level.tenants, state, network);
  if (length === 0) return [];
  const hosts = length === 1 ? first : `${first} and ${length - 1} more`;
  return [`Workloads on ${hosts} do not resolve DNS records. Upgrade to version 0.8.0 there.`];
}
