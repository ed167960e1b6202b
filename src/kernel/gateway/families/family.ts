/** What differs between IPv4 and IPv6 in the gateway. All else is one code path, which runs once for each family. */
import { addressBits, Cidr, IpAddress, type IpFamily } from "../../../base/mod.ts";
import {
  addressField,
  type NewAddress,
  type NftField,
  type NftSetId,
} from "../../../lib/netlink/mod.ts";
import { GATEWAY_PREFIX6, metadataPrefixes } from "../../../protocol/mod.ts";
import {
  ANYWHERE,
  GATEWAY_ADDRESS,
  HOST_ADDRESS,
  LINK_LOCAL,
  UPLINK_ADDRESS,
  UPLINK_PREFIX_LENGTH,
} from "../names.ts";

/** The names and addresses of the gateway in one family. */
export interface Family {
  readonly version: IpFamily;
  /** In the gateway's namespace. */
  readonly table: { readonly family: "ip" | "ip6"; readonly name: string };
  readonly addressType: "ipv4_addr" | "ipv6_addr";
  readonly saddr: NftField;
  readonly daddr: NftField;
  /** Size of the headers of IP and TCP, without options. */
  readonly headerBytes: number;
  /** Destination of a default route. */
  readonly anywhere: Cidr;
  /** No packet to these leaves by the gateway, unless the setting `openMetadata` has its address. */
  readonly barred: readonly Cidr[];
  /** The gateway, as all workloads see it. */
  readonly gatewayAddress: IpAddress;
  /** The two ends of the link between the host and the gateway. */
  readonly host: { readonly address: IpAddress; readonly prefixLength: number };
  readonly uplink: { readonly address: IpAddress; readonly prefixLength: number };
  /** Name of the setting that makes a whole namespace forward packets. */
  readonly forwarding: string;
}

export const IPV4: Family = {
  version: 4,
  table: { family: "ip", name: "agent_gateway" },
  addressType: "ipv4_addr",
  ...addressField[4],
  headerBytes: 40,
  anywhere: ANYWHERE,
  barred: [LINK_LOCAL],
  gatewayAddress: GATEWAY_ADDRESS,
  host: { address: HOST_ADDRESS, prefixLength: UPLINK_PREFIX_LENGTH },
  uplink: { address: UPLINK_ADDRESS, prefixLength: UPLINK_PREFIX_LENGTH },
  forwarding: "net/ipv4/ip_forward",
};

const OWN_PREFIX = Cidr.parse(GATEWAY_PREFIX6);

export const IPV6: Family = {
  version: 6,
  table: { family: "ip6", name: "agent_gateway" },
  addressType: "ipv6_addr",
  ...addressField[6],
  headerBytes: 60,
  anywhere: Cidr.parse("::/0"),
  barred: [
    OWN_PREFIX,
    ...metadataPrefixes().filter((one) => one.includes(":")).map((one) => Cidr.parse(one)),
  ],
  gatewayAddress: OWN_PREFIX.at(1n),
  // With a wider scope, programs of the host would take it for one of its addresses.
  host: { address: IpAddress.parse("fe80::a9fe:4701"), prefixLength: 64 },
  uplink: { address: OWN_PREFIX.at(2n), prefixLength: 128 },
  forwarding: "net/ipv6/conf/all/forwarding",
};

/** RFC 4291, section 2.5.6. */
export const LINK_LOCAL6 = Cidr.parse("fe80::/10");

/** From which the uplink and the workloads' links ask for their neighbour. The kernel's own is not usable for a second. */
export const SOLICITING = { address: IpAddress.parse("fe80::a9fe:102"), prefixLength: 64 } as const;

/** The family of a desired or a found gateway, or of an address. */
export function familyOf({ family }: { readonly family?: IpFamily }): Family {
  return family === 6 ? IPV6 : IPV4;
}

/** A set whose types are declared for IPv4, with the addresses of this family. */
export function setIn({ addressType }: Family, set: NftSetId): NftSetId {
  const convert = (types: NftSetId["key"]) =>
    types.map((type) => type === "ipv4_addr" ? addressType : type);
  return { ...set, key: convert(set.key), ...(set.data && { data: convert(set.data) }) };
}

/** The address that stands for a host in the tunnels. In IPv6, its last 32 bits are the identity. */
export function identityIn({ version }: Family, identity: string): IpAddress {
  const address = IpAddress.parse(identity);
  return version === 4 ? address : OWN_PREFIX.at(address.value);
}

/** The prefix that has only this address. */
export function alone(address: IpAddress): Cidr {
  return new Cidr(address, addressBits(address.family));
}

/** The gateway's address as that of one of its links. */
export function gatewayAddressAt({ gatewayAddress }: Family, index: number): NewAddress {
  return { index, address: gatewayAddress, prefixLength: alone(gatewayAddress).prefixLength };
}
