/**
 * IPv6 on the links of a network. Addresses are given, never found: there is no router advertisement, and no wait for
 * duplicate address detection, because the leader gives each address only once.
 */
import { Cidr, IpAddress, type MacText } from "../../base/mod.ts";
import {
  deleteAddress,
  type InterfaceAddress,
  replaceAddress,
  type Request,
} from "../../lib/netlink/mod.ts";
import { linkLocalOf } from "../../protocol/mod.ts";
import { hasIpv6, type Host, IPV6_LINK, ipv6Setting, type Namespace } from "../access/mod.ts";
import type { DesiredEndpoint } from "../round/mod.ts";

/** Switches IPv6 on for one link, such that the kernel gives it no address and no route by itself. */
export function enableIpv6(host: Host, namespace: Namespace, link: string): void {
  if (!hasIpv6(host)) {
    throw new Error(
      "the network uses IPv6, which is unavailable in this host's kernel. Boot without " +
        "ipv6.disable=1",
    );
  }
  // The host's default could make a link-local address that the port drops.
  for (const [name, value] of IPV6_LINK) {
    host.writeSysctl(namespace, ipv6Setting(link, name), value);
  }
}

/** The IPv6 addresses of an endpoint: none, or that in the network's prefix and the link-local one. */
export function ipv6AddressesOf(
  { ip6, mac }: { readonly ip6?: string; readonly mac: MacText },
): readonly { readonly ip: string; readonly prefixLength: number }[] {
  return ip6 === undefined ? [] : [ip6, linkLocalOf(mac)].map((ip) => ({ ip, prefixLength: 64 }));
}

/**
 * The addresses that an endpoint got from a former prefix of its network. A restore can take IPv6 away, and give the prefix
 * to a different network. Ours end with the offset of the IPv4 address, or in an added subnet with all of it.
 */
export function formerIpv6Addresses(
  { ip, prefixLength, ip6 }: Pick<DesiredEndpoint, "ip" | "prefixLength" | "ip6">,
  found: readonly InterfaceAddress[],
  index: number,
): string[] {
  return found.filter((one) =>
    one.index === index && one.address.family === 6 && one.prefixLength === 64 && one.scope === 0 &&
    one.permanent &&
    [32 - prefixLength, 32].some((bits) =>
      BigInt.asUintN(64, one.address.value) === BigInt.asUintN(bits, IpAddress.parse(ip).value)
    )
  ).map(({ address }) => `${address}`).filter((address) => address !== ip6);
}

/** The requests that give its addresses to the link with this ifindex. It may have one already. */
export function ipv6AddressRequests(
  endpoint: Parameters<typeof ipv6AddressesOf>[0],
  index: number,
): Request[] {
  return ipv6AddressesOf(endpoint).map(({ ip, prefixLength }) =>
    replaceAddress({ index, address: IpAddress.parse(ip), prefixLength, noDad: true })
  );
}

/**
 * The requests that delete all other link-local addresses of that link. The kernel makes one from the MAC address that a
 * runtime has given to a copied container. It would ask for neighbours with it, and the port would drop that.
 */
export function staleLinkLocalRequests(
  found: readonly InterfaceAddress[],
  mac: MacText,
  index: number,
): Request[] {
  const own = IpAddress.parse(linkLocalOf(mac));
  const linkLocal = Cidr.containing(own, 64);
  return found
    .filter((one) =>
      one.index === index && linkLocal.contains(one.address) && !own.equals(one.address)
    )
    .map(({ address, prefixLength }) => deleteAddress({ index, address, prefixLength }));
}
