/** The gateway's rules in the host's namespace. They lead published ports to the gateway, and translate what it sends. */
import { Cidr, IpAddress } from "../../../base/mod.ts";
import {
  conntrackState,
  type NftChain,
  type NftRule,
  type NftTable,
  packetField,
  RTN_LOCAL,
} from "../../../lib/netlink/mod.ts";
import type { HostPort } from "../../access/mod.ts";
import type { Family } from "../families/family.ts";
import { ALL_LINKS } from "../families/host_forwarding.ts";
import { HOST_LINK } from "../names.ts";
import { portElements, PROTOCOLS } from "../port_maps.ts";
import {
  BEFORE_OTHERS,
  COUNTERS,
  countingChains,
  isAnswer,
  isPublished,
  OPENED,
  PRIORITY,
} from "../tables.ts";
import { BETWEEN_BRIDGES, ipv6HostRules, ONLY_BRIDGED, refuse } from "./ipv6_rules.ts";

const { fibDaddrType, iifname, l4proto, oifname, thDport } = packetField;

const LOOPBACK = Cidr.parse("127.0.0.0/8");

/** What the host's table depends on. */
export interface HostRules {
  readonly ports: readonly HostPort[];
  /** Names of the interfaces that forward only for the gateway. */
  readonly opened: readonly string[];
  /** Those for which a different table of the agent decides. */
  readonly routedLinks?: readonly string[] | undefined;
}

/** The table in the host's namespace. */
export function hostTable(
  family: Family,
  { ports, opened, routedLinks = [] }: HostRules,
): NftTable {
  const ipv6 = ipv6HostRules(family);
  const addressOf = ({ hostAddress }: HostPort) =>
    hostAddress === null ? null : IpAddress.parse(hostAddress);
  const isOnAll = (port: HostPort) => (addressOf(port)?.value ?? 0n) === 0n;
  const fromGateway = { field: iifname, is: HOST_LINK };
  const toGateway = { field: oifname, is: HOST_LINK };
  const dnat = { dnat: { address: family.uplink.address } };
  return {
    ...family.table,
    sets: [
      {
        name: "published",
        key: ["inet_proto", "inet_service"],
        counting: false,
        elements: portElements(ports.filter(isOnAll)),
      },
      {
        name: "published_on",
        key: [family.addressType, "inet_proto", "inet_service"],
        counting: false,
        elements: ports.filter((port) => !isOnAll(port))
          .map((port) => [addressOf(port) ?? 0, PROTOCOLS[port.protocol], port.hostPort]),
      },
      { ...OPENED, counting: false, elements: opened.map((name) => [name]) },
    ],
    chains: [
      ...ipv6.chains,
      {
        name: "to_gateway",
        rules: [
          ...ipv6.toGateway,
          [
            { field: fibDaddrType, is: RTN_LOCAL },
            { fields: [l4proto, thDport], in: "published" },
            dnat,
          ],
          [{ fields: [family.daddr, l4proto, thDport], in: "published_on" }, dnat],
        ],
      },
      ...(["prerouting", "output"] as const).map((hook): NftChain => ({
        name: hook,
        type: "nat",
        hook,
        priority: PRIORITY.dstnat,
        rules: [[{ jump: "to_gateway" }]],
      })),
      {
        name: "postrouting",
        type: "nat",
        hook: "postrouting",
        priority: PRIORITY.srcnat,
        rules: [
          [fromGateway, "masquerade"],
          ...(family.version === 4
            ? [[toGateway, { field: family.saddr, is: LOOPBACK }, "masquerade"] as const]
            : []),
        ],
      },
      {
        name: "input",
        hook: "input",
        priority: PRIORITY.filter,
        rules: [
          ...ipv6.input,
          ...refuse(family, [fromGateway, {
            field: packetField.ctState,
            hasAnyOf: conntrackState.new,
          }], "port-unreachable"),
        ],
      },
      {
        name: "forward",
        hook: "forward",
        priority: BEFORE_OTHERS - 10,
        rules: [
          [toGateway, isAnswer, "accept"],
          [toGateway, isPublished, "accept"],
          [toGateway, "drop"],
          // A gateway whose rules were flushed translates nothing.
          [fromGateway, { field: family.saddr, isNot: family.uplink.address }, "drop"],
          [fromGateway, "accept"],
          ...routedLinks.flatMap((
            is,
          ): NftRule[] => [[{ field: iifname, is }, "accept"], [{ field: oifname, is }, "accept"]]),
          ...closingRules(opened),
        ],
      },
      ...(opened.includes(ALL_LINKS) ? [ONLY_BRIDGED] : []),
      ...countingChains("forward", COUNTERS, [[fromGateway], [toGateway]]),
    ],
  };
}

/** Drops all else that the opened interfaces would forward. */
function closingRules(opened: readonly string[]): readonly NftRule[] {
  if (!opened.includes(ALL_LINKS)) return [[{ fields: [iifname], in: OPENED.name }, "drop"]];
  return [[...BETWEEN_BRIDGES, "accept"], ["drop"]];
}
