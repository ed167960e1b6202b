import { Cidr, type Id, IpAddress, type IpFamily, type MacText } from "../../base/mod.ts";
import type { ProjectedNetwork, ProjectedService } from "../../model/mod.ts";
import { ipv6AddressOf } from "../../protocol/mod.ts";
import type { Mtus } from "./mtus.ts";

/** An IPv4 address, and the MAC address to which its packets go. */
export interface Hop {
  readonly ip: string;
  readonly mac: MacText;
}

/** For each equal share of the connections: the IPv4 addresses that it tries, in their order. All lists have one length. */
export type BackendShares = readonly (readonly string[])[];

/** A service as this host balances it. */
export interface BalancedService
  extends Pick<ProjectedService, "ports" | "published" | "affinity">, Hop {
  /** Also those that are not ready, because their connections go on. */
  readonly replicas: readonly Hop[];
  /** The addresses of those whose TCP connections are reset. Absent: none. */
  readonly failed?: readonly string[];
  /** For the clients on the network. Empty: they are refused. */
  readonly shares: BackendShares;
  /** For connections to its ingress ports, which the gateways have led to this host already. Absent: it gets none. */
  readonly ingress?: { readonly shares: BackendShares; readonly isStandby: boolean };
  /** Routes are only for IPv4, and so are the fixed addresses behind them. */
  readonly isIpv4Only: boolean;
}

/** A replica of this host that sees the addresses of the clients of published ports. */
export interface SourceKeeper {
  readonly endpointId: Id;
  readonly ip: string;
  /** The TCP ports on which it listens for them. */
  readonly ports: readonly number[];
  /** A virtual IP, by which its answers go to the balancer. */
  readonly via: Hop;
}

/** The balancer of one network on this host. */
export interface DesiredBalancer
  extends Pick<ProjectedNetwork, "subnet" | "addedSubnets" | "switchover" | "subnet6">, Mtus {
  /** The source of its route to the gateway. Unlike a virtual IP, it never goes. */
  readonly ownIp: string;
  readonly frontMac: MacText;
  readonly backMac: MacText;
  readonly services: readonly BalancedService[];
  /** The endpoints of this host. */
  readonly clients: readonly Hop[];
  /** Absent: none. */
  readonly keepers?: readonly SourceKeeper[];
  /** The prefixes behind them. */
  readonly routes: readonly { readonly prefix: string; readonly via: string }[];
}

/** A balancer in one address family. */
export interface BalancerFamily {
  readonly version: IpFamily;
  readonly addressType: "ipv4_addr" | "ipv6_addr";
  readonly subnet: Cidr;
  readonly services: readonly BalancedService[];
  /** The address that goes with an IPv4 address of the network. */
  readonly addressOf: (ip: string) => IpAddress;
}

/** IPv4, and IPv6 if the network has it. */
export function familiesOf(balancer: DesiredBalancer): readonly BalancerFamily[] {
  const { subnet, subnet6, services } = balancer;
  const ipv4: BalancerFamily = {
    version: 4,
    addressType: "ipv4_addr",
    subnet: Cidr.parse(subnet),
    services,
    addressOf: (ip) => IpAddress.parse(ip),
  };
  return subnet6 === undefined ? [ipv4] : [ipv4, {
    version: 6,
    addressType: "ipv6_addr",
    subnet: Cidr.parse(subnet6),
    services: services.filter(({ isIpv4Only }) => !isIpv4Only),
    addressOf: (ip) => IpAddress.parse(ipv6AddressOf(balancer, ip) ?? ip),
  }];
}

/** The virtual IPs of both families. The VXLAN device answers for them, as it does for remote endpoints. */
export function virtualNeighboursOf(balancer: DesiredBalancer): readonly Hop[] {
  return familiesOf(balancer).flatMap(({ services, addressOf }) =>
    services.map(({ ip, mac }) => ({ ip: `${addressOf(ip)}`, mac }))
  );
}
