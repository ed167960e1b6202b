/** A host whose kernel has no IPv6 takes part in a network with both families by IPv4 alone. */
import { hasIpv6, type Host } from "../../kernel/mod.ts";
import type { KnownFault, Projection } from "../../model/mod.ts";

/** Whether this is such a host. Only a boot changes that. */
export function lacksIpv6(host: Host): boolean {
  const namespace = host.openHostNamespace();
  try {
    return !hasIpv6(host, namespace);
  } finally {
    namespace.close();
  }
}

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
