/** A host whose kernel has no IPv6 takes part in a network with both families by IPv4 alone. */
import type { KnownFault, Projection } from "../../model/mod.ts";

/** The projection as such a host can follow it, and the fault that names the networks which lose something by that. */
export function reduceToIpv4(
  projection: Projection,
): { readonly possible: Projection; readonly faults: readonly KnownFault[] } {
  const names = projection.networks.filter(({ subnet6 }) => subnet6 !== undefined)
    .map(({ name }) => name);
  if (names.length === 0) return { possible: projection, faults: [] };
  const networks = projection.networks.map(({ subnet6: _, ...network }) => network);
  return {
    possible: { ...projection, networks },
    faults: [{ code: "no-ipv6", subject: null, arguments: { networks: names.sort().join(", ") } }],
  };
}
