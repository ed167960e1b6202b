/** A workload declines the IPv6 of its network by an alias. So the choice reaches all hosts as its names do, also without a leader. */
import type { EndpointNames } from "../../model/mod.ts";

const SUFFIX = ".ipv4-only.internal";

/** The alias for a workload with this name or id. */
export function ipv4OnlyAliasOf(name: string): string {
  return name + SUFFIX;
}

/** Whether an endpoint has such an alias. It then gets no IPv6 address, and its names have no AAAA record. */
export function isIpv4Only({ aliases }: Pick<EndpointNames, "aliases">): boolean {
  return aliases.some((alias) => alias.endsWith(SUFFIX));
}
