/** What goes into a device's file, and whether an issued file is still good. */
import { Cidr, IpAddress } from "../../../base/mod.ts";
import type { DeviceGateway, DeviceProfile, Network, NetworkRoute } from "../../../model/mod.ts";
import { deviceEndpointOf, subnetsOf } from "../../../protocol/mod.ts";
import {
  formatIpv4Prefix,
  mergeAdjacent,
  PrefixIndex,
  prefixSize,
} from "../networks/prefix_index.ts";
import { rejectValue } from "../rejected.ts";
import { ipv4Prefix } from "../routes/route_table.ts";
import { shortDigest } from "../rules/rules.ts";
import { isIpLiteral } from "./checks.ts";

/** A part of a file that can be out of date. */
export type StalePart = "key" | "endpoint" | "prefixes";

type Routes = readonly Pick<NetworkRoute, "prefix" | "isDevices">[];

/** The profile of a file that is issued now. */
export function currentProfile(
  gateway: DeviceGateway,
  network: Network,
  routes: Routes,
): DeviceProfile {
  const profile = {
    publicKey: gateway.keys.publicKey,
    endpoint: deviceEndpointOf(gateway),
    allowedIps: mergePrefixes([...destinationsOf(network, routes), ...gateway.cover]),
  };
  return { id: shortDigest(profile), ...profile };
}

/** What is out of date in each profile, by its id. A wider `cover` alone makes no file stale. */
export function stalePartsOf(
  gateway: DeviceGateway,
  network: Network,
  routes: Routes,
): ReadonlyMap<string, readonly StalePart[]> {
  const needed = destinationsOf(network, routes).map(ipv4Prefix);
  return new Map(gateway.profiles.map(({ id, publicKey, endpoint, allowedIps }) => {
    const listed = new PrefixIndex();
    for (const prefix of allowedIps) listed.add(ipv4Prefix(prefix), id);
    const parts: StalePart[] = [];
    if (publicKey !== gateway.keys.publicKey) parts.push("key");
    if (endpoint !== deviceEndpointOf(gateway)) parts.push("endpoint");
    if (needed.some((one) => (listed.overlap(one)?.length ?? Infinity) > one.length)) {
      parts.push("prefixes");
    }
    return [id, parts];
  }));
}

/** Refuses a file that would route the tunnel's own packets into the tunnel. @throws {Rejected} */
export function requireNoLoop({ publicHost }: DeviceGateway, { allowedIps }: DeviceProfile): void {
  if (!isIpLiteral(publicHost)) return;
  const address = IpAddress.parse(publicHost);
  const around = allowedIps.find((prefix) => Cidr.parse(prefix).contains(address));
  if (around === undefined) return;
  rejectValue(
    "",
    `Devices would send ${around} into the tunnel, but it contains the tunnel's own address ${publicHost}. ` +
      "Use a different public address, or a narrower route or --cover",
  );
}

function destinationsOf(network: Network, routes: Routes): string[] {
  return [
    ...subnetsOf(network),
    ...network.kubernetes ? [network.kubernetes.podRange] : [],
    ...routes.filter(({ isDevices }) => !isDevices).map(({ prefix }) => prefix),
  ];
}

/** The fewest prefixes that cover the same addresses. The input may be nested. */
function mergePrefixes(texts: readonly string[]): string[] {
  let end = 0;
  const outermost = texts.map(ipv4Prefix)
    .sort((one, other) => one.start - other.start || one.length - other.length)
    .filter(({ start, length }) => {
      if (start < end) return false;
      end = start + prefixSize(length);
      return true;
    });
  return mergeAdjacent(outermost).map(formatIpv4Prefix);
}
