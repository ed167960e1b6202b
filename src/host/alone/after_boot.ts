/** What a projection still means after a boot. */
import { encodeBase64url, encodeUtf8, sha256 } from "../../base/mod.ts";
import type { ProjectedEncryption, Projection } from "../../model/mod.ts";

/**
 * The projection without keys and reports. A boot ends the host's boot key, so no epoch is of use afterwards: encrypted
 * networks get their blocks, and no SA. A rotation or a silent peer leaves the result as it is, and so costs no write. Pure.
 */
export function afterBoot(projection: Projection): Projection {
  const { node, networks, transit, sites } = projection;
  const { absent: _, ...rest } = projection;
  const content: Projection = {
    ...rest,
    node: { ...node, bootKey: null },
    networks: networks.map((network) => ({
      ...network,
      encryption: network.encryption && withoutKeys(network.encryption),
    })),
    ...(transit && { transit: { ...transit, encryption: withoutKeys(transit.encryption) } }),
    ...(sites &&
      { sites: { ...sites, hosts: sites.hosts.map((host) => ({ ...host, bootKey: null })) } }),
    retained: [],
    installed: [],
    goneUpTo: 0,
    digest: "",
  };
  // No leader has sent this digest, so a report of it confirms nothing.
  return { ...content, digest: encodeBase64url(sha256(encodeUtf8(JSON.stringify(content)))) };
}

/** The holders stay: a network is blocked on the far side only if it has peers there. */
function withoutKeys({ slot, holders }: ProjectedEncryption): ProjectedEncryption {
  const keyless = holders.map((holder) => ({ ...holder, bootKey: null, revision: 0 }));
  return { slot, epochs: [], holders: keyless, upTo: 0 };
}

/**
 * What a projection allows, as texts to compare: each peer of each network, and all that limits a network. If a later
 * projection lacks one of them, a member or a right may have been taken away. Pure.
 */
export function grantsOf(projection: Projection): ReadonlySet<string> {
  const { incarnation, networks, ingressHosts, sites } = projection;
  const grants = new Set([incarnation]);
  for (const { id, endpoints, routes = [], internal, unguardedNodes, ...network } of networks) {
    grants.add(JSON.stringify([id, network.rules, network.multicast, internal, unguardedNodes]));
    for (const { nodeId, vtepAddress } of endpoints) grants.add(`${id} ${nodeId} ${vtepAddress}`);
    for (const { prefix, endpointId } of routes) grants.add(`${id} ${prefix} ${endpointId}`);
  }
  for (const { nodeId, vtepAddress } of ingressHosts) {
    grants.add(`ingress ${nodeId} ${vtepAddress}`);
  }
  for (const { nodeId, site } of sites?.hosts ?? []) grants.add(`site ${nodeId} ${site}`);
  return grants;
}

/** The names of the networks whose packets between this host and some peer need keys. Pure. */
export function networksNeedingKeys({ networks, node, sites }: Projection): readonly string[] {
  const far = new Set(sites?.hosts.flatMap(({ nodeId, site }) => site === sites.own ? [] : nodeId));
  return networks.filter(({ encryption, endpoints }) =>
    endpoints.some(({ nodeId }) => encryption === null ? far.has(nodeId) : nodeId !== node.id)
  ).map(({ name }) => name).sort();
}
