import { decodeBase64url, type Id, isSameJson, socketAddress } from "../../base/mod.ts";
import type { BootKeyPair } from "../../lib/esp/mod.ts";
import {
  derivePathKey,
  familyOfPlace,
  isRemote,
  type PairKey,
  type PathHost,
  type PathMembers,
} from "../../lib/paths/mod.ts";
import type { Projection, SiteHost } from "../../model/mod.ts";
import {
  CARRIER_PORT,
  hostsOf,
  ingressPeersOf,
  scopeOf,
  siteHostsById,
} from "../../protocol/mod.ts";

/** Number of characters of each public key in the id of a pair's key: 96 bits. */
const KEY_ID_LENGTH = 16;

/** A {@linkcode PathHost}, and all else that it was made from. */
interface Made {
  readonly host: PathHost;
  readonly pair: BootKeyPair | null;
  readonly common: string;
  readonly addresses: readonly string[];
}

/** A hub has thousands of these, and few change. */
const made = new WeakMap<SiteHost, Made>();

/**
 * The hosts with which this one looks for paths. Pure.
 *
 * @param addressesOf the IP addresses, in canonical text, at which a host may be reached from other sites
 * @returns null if this host has no peer in a different site, and is no relay
 */
export function pathMembersOf(
  projection: Projection,
  pair: BootKeyPair | null,
  addressesOf: (host: SiteHost) => readonly string[],
): PathMembers | null {
  const { sites, node, networks } = projection;
  const own = sites && siteHostsById(sites).get(node.id);
  if (sites === undefined || own === undefined) return null;
  const sharing = new Set<Id>(ingressPeersOf(projection));
  for (const { endpoints } of networks) {
    for (const { nodeId } of hostsOf(endpoints)) sharing.add(nodeId);
  }
  const isPeer = ({ nodeId, site }: SiteHost): boolean => site !== own.site && sharing.has(nodeId);
  if (!own.isRelay && !sites.hosts.some(isPeer)) return null;
  const known = sites.hosts.filter((one) =>
    one !== own && (own.isRelay || one.isRelay || isPeer(one))
  );
  const isPublic = scopeOf(own.vtepAddress) !== "private";
  const make = (host: SiteHost, far: readonly string[]): PathHost => {
    const isNear = host.site === own.site;
    // A public host would ping a private address by its uplink, and some providers lock a server for that.
    // Such a peer still calls from there. A relay does not.
    const isHidden = !isNear && !host.isRelay && isPublic &&
      scopeOf(host.vtepAddress) === "private";
    const addresses = new Set([
      ...isHidden ? [] : [host.vtepAddress],
      ...isNear ? [] : far,
    ]);
    addresses.delete(own.vtepAddress);
    return {
      nodeId: host.nodeId,
      index: host.index,
      isRelay: host.isRelay,
      isPeer: isPeer(host),
      places: [...addresses].map((address) => socketAddress(address, CARRIER_PORT).address)
        .filter((place) => isRemote(place) && (sites.hasIpv6 || familyOfPlace(place) === 4)),
      key: keyOf(projection, pair, host),
    };
  };
  const { clusterId, incarnation } = projection;
  const common = JSON.stringify([clusterId, incarnation, node, own, sites.hasIpv6]);
  const hosts = known.map((one) => {
    const [before, addresses] = [made.get(one), addressesOf(one)];
    const isSame = before?.common === common && before.pair === pair &&
      before.host.isPeer === isPeer(one) && isSameJson(before.addresses, addresses);
    if (isSame) return before.host;
    const host = make(one, addresses);
    made.set(one, { host, pair, common, addresses });
    return host;
  });
  return { isRelay: own.isRelay, hosts };
}

function keyOf(
  { clusterId, incarnation, node }: Projection,
  pair: BootKeyPair | null,
  { nodeId, bootKey }: SiteHost,
): PairKey | null {
  if (pair === null || node.bootKey === null || bootKey === null) return null;
  const own = { nodeId: node.id, pair };
  return {
    id: node.bootKey.slice(0, KEY_ID_LENGTH) + bootKey.slice(0, KEY_ID_LENGTH),
    derive: () => {
      const peer = { nodeId, publicKey: decodeBase64url(bootKey) };
      return derivePathKey({ clusterId, incarnation, own, peer });
    },
  };
}
