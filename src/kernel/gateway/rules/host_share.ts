/** The gateway's rules in the host's namespace. They lead published ports to the gateway, and translate what it sends. */
import { Cidr, IpAddress } from "../../../base/mod.ts";
import { type NftRule, type NftSetId, packetField, RTN_LOCAL } from "../../../lib/netlink/mod.ts";
import { GATEWAY_LINK, type HostPort } from "../../access/mod.ts";
import {
  from,
  type HostShare,
  IS_ANSWER,
  IS_NEW,
  IS_TRANSLATED,
  to,
} from "../../host_namespace/mod.ts";
import { atHost, type DesiredGateway, portsOf } from "../desired.ts";
import { familyOf } from "../families/family.ts";
import { portElements, PROTOCOLS } from "../port_maps.ts";
import { ipv6HostRules, refuse } from "./ipv6_rules.ts";
import { VOUCHED_TTL } from "./network_rules.ts";

const { fibDaddrType, ipTtl, l4proto, thDport } = packetField;

const LOOPBACK = Cidr.parse("127.0.0.0/8");

const [FROM_GATEWAY, TO_GATEWAY] = [from(GATEWAY_LINK), to(GATEWAY_LINK)];

/** The ports that are published on every address of the host. */
export const PUBLISHED_AT_HOST: NftSetId = {
  name: "published",
  key: ["inet_proto", "inet_service"],
};

const WATCHED: NonNullable<HostShare["watched"]> = {
  where: "between workloads and the outside",
  firewalldRemedy:
    `firewall-cmd --permanent --zone=trusted --add-interface=${GATEWAY_LINK} && firewall-cmd --reload`,
  admissions: [{
    hook: "forward",
    iptables: `-o ${GATEWAY_LINK} -m conntrack --ctstate DNAT`,
    nft: `oifname ${GATEWAY_LINK} ct status dnat`,
  }],
  counted: [{ name: "gateway", at: { hook: "forward", matches: [[FROM_GATEWAY], [TO_GATEWAY]] } }],
};

/** What a gateway needs of the host's namespace, in its family. Pure. */
export function gatewayShare(desired: DesiredGateway): HostShare {
  const family = familyOf(desired);
  const ports = portsOf(atHost(desired));
  const ipv6 = ipv6HostRules(family);
  const addressOf = ({ hostAddress }: HostPort) =>
    hostAddress === null ? null : IpAddress.parse(hostAddress);
  const isOnAll = (port: HostPort) => (addressOf(port)?.value ?? 0n) === 0n;
  const dnat = { dnat: { address: family.uplink.address } };
  const toGateway: readonly NftRule[] = [
    ...ipv6.toGateway,
    // The port first: most connections are thus spared the lookup of a route.
    [{ fields: [l4proto, thDport], in: PUBLISHED_AT_HOST.name }, {
      field: fibDaddrType,
      is: RTN_LOCAL,
    }, dnat],
    [{ fields: [family.daddr, l4proto, thDport], in: "published_on" }, dnat],
  ];
  const toOpened: readonly NftRule[] = desired.networks?.some(({ opened }) => opened)
    ? [[FROM_GATEWAY, { field: ipTtl, is: VOUCHED_TTL }, "accept"]]
    : [];
  return {
    sets: [
      { ...PUBLISHED_AT_HOST, counting: false, elements: portElements(ports.filter(isOnAll)) },
      {
        name: "published_on",
        key: [family.addressType, "inet_proto", "inet_service"],
        counting: false,
        elements: ports.filter((port) => !isOnAll(port))
          .map((port) => [addressOf(port) ?? 0, PROTOCOLS[port.protocol], port.hostPort]),
      },
    ],
    // A gateway whose rules were flushed translates nothing.
    first: {
      forward: [[FROM_GATEWAY, { field: family.saddr, isNot: family.uplink.address }, "drop"]],
    },
    rules: {
      prerouting: toGateway,
      output: toGateway,
      input: [
        ...ipv6.input,
        ...toOpened,
        ...refuse(family, [FROM_GATEWAY, IS_NEW], "port-unreachable"),
      ],
      forward: [
        [FROM_GATEWAY, "accept"],
        [TO_GATEWAY, IS_ANSWER, "accept"],
        [TO_GATEWAY, IS_TRANSLATED, "accept"],
        [TO_GATEWAY, "drop"],
      ],
      postrouting: [
        [FROM_GATEWAY, "masquerade"],
        ...(family.version === 4
          ? [[TO_GATEWAY, { field: family.saddr, is: LOOPBACK }, "masquerade"] as const]
          : []),
      ],
    },
    // Conntrack would otherwise remember a connection that begins in the gap as one without translation.
    anchored: [[FROM_GATEWAY, { field: family.saddr, is: family.uplink.address }, "masquerade"]],
    chains: ipv6.chains,
    forwarding: "everywhere",
    openings: { input: [], forward: [GATEWAY_LINK] },
    watched: WATCHED,
  };
}
