/** Which workload an endpoint belongs to. Pure. */
import { containerHostnameIn, type Id, isContainerId } from "../../base/mod.ts";
import type { EndpointNames, WorkloadIdentity } from "../../model/mod.ts";

/** An endpoint, as far as it tells workloads apart. */
export interface WorkloadEndpoint
  extends Pick<EndpointNames, "name" | "aliases">, Pick<WorkloadIdentity, "workloadId"> {
  /** Its host. */
  readonly nodeId: Id;
}

/**
 * Whether two endpoints belong to one workload. Their workload IDs decide.
 *
 * An endpoint of a host before 0.10.0 has none, so then the answer is a guess from the aliases. Managers apply that guess to
 * old entries of the log, so it must never change.
 *
 * @param options.trustsName whether the guess accepts an equal name, although a host may run one `db` on `stage` and another on `live`
 */
export function isSameWorkload(
  one: WorkloadEndpoint,
  other: WorkloadEndpoint,
  { trustsName = false }: { readonly trustsName?: boolean } = {},
): boolean {
  if (one.nodeId !== other.nodeId) return false;
  if (one.workloadId !== undefined && other.workloadId !== undefined) {
    return one.workloadId === other.workloadId;
  }
  const common = one.aliases.filter((alias) => other.aliases.includes(alias));
  if ([one, other].every(({ aliases }) => aliases.some(isContainerId))) {
    return common.some(isContainerId);
  }
  if (one.name !== other.name) return false;
  // Docker tells a container's ID only after the start. Until then, the two aliases that Compose gives identify it.
  return trustsName || (one.name !== null && common.includes(one.name) && common.length > 1);
}

/** The hostname that a workload's owner has chosen. Hosts before 0.10.0 put it behind the container's ID among the aliases. */
export function workloadHostnameOf(
  { workloadId, hostname, aliases }: WorkloadIdentity & Pick<EndpointNames, "aliases">,
): string | undefined {
  return workloadId === undefined ? containerHostnameIn(aliases) : hostname;
}

/** Only the identity of an endpoint, without the fields that are absent. */
export function workloadIdentityOf({ workloadId, hostname }: WorkloadIdentity): WorkloadIdentity {
  return {
    ...(workloadId !== undefined && { workloadId }),
    ...(hostname !== undefined && { hostname }),
  };
}
