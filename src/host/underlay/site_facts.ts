/** What a host shows about sites: its paths with names, and cleartext that should be between sites. */
import type { KnownFault, NamedPath, PeerPath, Projection } from "../../model/mod.ts";
import { hostsOf, reachIn, refusesCleartext, scopeOf } from "../../protocol/mod.ts";

/** Adds the names to a host's paths. Undefined in a cluster with one site. */
export function namedPaths(
  paths: readonly PeerPath[] | null,
  projection: Pick<Projection, "sites"> | null,
): readonly NamedPath[] | undefined {
  if (paths === null || projection?.sites === undefined) return undefined;
  const hosts = new Map(projection.sites.hosts.map((host) => [host.nodeId, host]));
  return paths.flatMap((path) => {
    const { nodeId, relayId } = path;
    const peer = hosts.get(nodeId);
    if (peer === undefined) return [];
    const relayHostname = relayId === null ? null : hosts.get(relayId)?.hostname ?? relayId;
    return { ...path, hostname: peer.hostname, site: peer.site, relayHostname };
  });
}

/** One fault if a plain network runs from this host's public address to a different one in its site. */
export function publicCleartextFaults(projection: Projection | null): readonly KnownFault[] {
  if (projection === null || scopeOf(projection.node.vtepAddress) !== "public") return [];
  const reachOf = reachIn(projection);
  for (const { name, encryption, switchover, isReverted, endpoints } of projection.networks) {
    if (isReverted || refusesCleartext({ keys: encryption, switchover })) continue;
    const peer = hostsOf(endpoints).find((one) =>
      one.nodeId !== projection.node.id && reachOf(one)?.side === "near" &&
      scopeOf(one.vtepAddress) === "public"
    );
    if (peer === undefined) continue;
    return [{ code: "public-cleartext", subject: name, arguments: { peer: peer.vtepAddress } }];
  }
  return [];
}
