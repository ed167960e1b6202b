/** The target of a trace that is a DNS record. Pure. */
import type { DnsRecord, TraceRequest, TraceStep } from "../../../model/mod.ts";
import { findWildcard, isAddressTarget, RecordIndex, WORKLOAD_DOMAIN } from "../../mod.ts";
import { addressIn, type End, findEnds } from "../ends.ts";
import { ok } from "../finding.ts";
import type { TraceNetwork, TraceWorld } from "../world.ts";

/** What to trace in place of a record's name, and the line that says so. */
export interface FollowedRecord {
  readonly to: string;
  readonly step: TraceStep;
}

/** Follows the record that the source would get for the request's target. Null: none applies. */
export function followRecord(
  request: TraceRequest,
  sources: readonly End[],
  world: TraceWorld,
): FollowedRecord | null {
  const networks = [...new Set(sources.map(({ network }) => network))];
  if (networks.every(({ records }) => records === undefined) || addressIn(request.to)) return null;
  const name = request.to.toLowerCase().replace(/\.$/, "");
  const isWorkload = (): boolean => !("cause" in findEnds(name, { ...world, networks }, sources));
  const found = findExact(name, networks) ??
    (name.endsWith(`.${WORKLOAD_DOMAIN}`) || isWorkload()
      ? undefined
      : findWildcard(name, networks, RecordIndex.of));
  if (found === undefined) return null;
  const { network, record } = found;
  const targets = (RecordIndex.of(network).endOf(record) ?? record).to;
  const target = targets.find((one) => one.includes(":") === (request.ipv6 === true)) ??
    targets[0] ?? name;
  const isQualified = isAddressTarget(target) || target.endsWith(`.${network.name}`);
  return {
    to: isQualified ? target : `${target}.${network.name}`,
    step: ok(network, "name", `the DNS record ${record.name} points to ${targets.join(", ")}`),
  };
}

function findExact(
  given: string,
  networks: readonly TraceNetwork[],
): { readonly network: TraceNetwork; readonly record: DnsRecord } | undefined {
  const without = (name: string, domain: string): string =>
    name.endsWith(`.${domain}`) ? name.slice(0, -domain.length - 1) : name;
  const name = without(given, WORKLOAD_DOMAIN);
  return networks.flatMap((network) => {
    const index = RecordIndex.of(network);
    const record = index.exact(without(name, network.name)) ?? index.exact(name);
    return record === undefined ? [] : { network, record };
  })[0];
}
