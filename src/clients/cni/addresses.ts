/**
 * The addresses of an interface, as runtimes ask for them and are told them.
 *
 * @module
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import type { AttachmentInterface, JoinableNetwork } from "../../model/mod.ts";
import { PluginError } from "./errors.ts";

/** The prefixes of a network. */
export type NetworkPrefixes = Pick<
  JoinableNetwork,
  "id" | "name" | "subnet" | "subnet6" | "addedSubnets"
>;

/** The addresses of an interface with their prefix lengths. IPv4 comes first: Nomad and Kubernetes take the first. */
export function formatAddresses({ ip, prefixLength, ip6 }: AttachmentInterface): readonly string[] {
  return [`${ip}/${prefixLength}`, ...ip6 === undefined ? [] : [`${ip6}/64`]];
}

/**
 * The IPv4 address to ask the cluster for; undefined: any. Both addresses of an endpoint have the same offset in their
 * prefixes, so an IPv6 address chooses the IPv4 address, too.
 *
 * @param wanted with or without a prefix length
 * @param findNetwork called only for an IPv6 address
 */
export async function chooseAddress(
  wanted: readonly string[],
  findNetwork: () => Promise<NetworkPrefixes>,
): Promise<string | undefined> {
  const ips = wanted.map((ip) => ip.replace(/\/\d+$/, ""));
  const network = ips.some(isIpv6) ? await findNetwork() : null;
  const chosen = new Set(
    ips.map((ip) => network !== null && isIpv6(ip) ? ipv4Of(network, ip) : ip),
  );
  if (chosen.size <= 1) return [...chosen][0];
  const rule = network === null
    ? "one address"
    : "one IPv4 address and the IPv6 address derived from it";
  return refuse(`An interface can have only ${rule}. Choose one of ${ips.join(", ")}`);
}

function ipv4Of(
  { name, subnet, subnet6, addedSubnets = [] }: NetworkPrefixes,
  ip6: string,
): string {
  if (subnet6 === undefined) {
    refuse(
      `${name} has no IPv6 prefix. Omit ${ip6}, or run \`agent network update ${name} --ipv6\``,
    );
  }
  const [four, six] = [Cidr.parse(subnet), Cidr.parse(subnet6)];
  const offset = parse(ip6).value - six.address.value;
  if (offset >= 0n && offset < four.size) return `${four.at(offset)}`;
  for (const added of addedSubnets.map((one) => Cidr.parse(one))) {
    if (offset >= added.address.value && offset <= added.last.value) {
      return `${new IpAddress(4, offset)}`;
    }
  }
  // The first address is the name server's, and the last is for broadcasts.
  return refuse(
    `The IPv6 addresses of ${name} are ${six.at(2n)} to ${six.at(four.size - 2n)}, not ${ip6}`,
  );
}

function parse(ip6: string): IpAddress {
  try {
    return IpAddress.parse(ip6);
  } catch {
    return refuse(`"${ip6}" is not an IP address`);
  }
}

function isIpv6(ip: string): boolean {
  return ip.includes(":");
}

function refuse(message: string): never {
  throw new PluginError("invalid-configuration", message);
}
