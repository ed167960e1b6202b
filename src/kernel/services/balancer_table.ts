/**
 * The table in a balancer's namespace, one for each family. A first packet costs a few hash lookups, however many services
 * there are. A hash of the client's address and port picks a share, which names a replica for each attempt.
 *
 * A connection that meets a dead replica gets the next one:
 *
 * 1. While a further replica is left, the SYN is noted in a set, and conntrack remembers it for only one second.
 * 2. A reset in answer to such a SYN is dropped.
 * 3. The client repeats the SYN. To conntrack that is a new connection, and the sets say which attempt it is.
 * 4. The last attempt is remembered for longer, and its reset passes. So a slow link connects, and a refusal arrives.
 *
 * A packet that is not translated ends at the balancer, which has the virtual IPs. Its kernel refuses it.
 */
import {
  addressField,
  conntrackDirection,
  conntrackStatus,
  conntrackTuple,
  IPPROTO,
  type NftChain,
  type NftField,
  type NftRule,
  type NftSet,
  type NftStatement,
  type NftTable,
  packetField,
} from "../../lib/netlink/mod.ts";
import { GATEWAY_LINK_INDEX, HOOKS } from "../access/mod.ts";
import type {
  BackendShares,
  BalancedService,
  BalancerFamily,
  DesiredBalancer,
} from "../round/mod.ts";
import { MAX_ATTEMPTS } from "./desired.ts";
import { BACK, FRONT, SERVICES_TABLE, TO_BACK } from "./names.ts";
import { setOf } from "./steering_table.ts";

/** What a table may ask of the kernel. */
export interface BalancerSupport {
  /** Without them, only a refusal leads to the next replica. */
  readonly hasTimeoutPolicies: boolean;
}

const {
  ctDirection,
  ctMark,
  ctStatus,
  iif,
  l4proto,
  metaMark,
  oifname,
  tcpFlags,
  tcpSequence,
  thDport,
  thSport,
} = packetField;
const { assured, dnat, snat } = conntrackStatus;

/** A client repeats its SYN after one second: RFC 6298, 2.1. */
const IMPATIENT = { name: "impatient", synSentSeconds: 1 } as const;
/** How long an attempt is remembered. That covers the next two SYNs. */
const ATTEMPT_MS = 8_000;
/** Maximum number of remembered attempts. Beyond it, a connection has only one. */
const MAX_REMEMBERED = 262_144;
/** The mark of a connection that has a further attempt. */
const MAY_RETRY = 1;
const TCP = { syn: 2, rst: 4 } as const;

const ATTEMPTS = Array.from({ length: MAX_ATTEMPTS }, (_, attempt) => attempt);
/** Equal in the repetitions of a SYN. */
const SYN_KEY = [thSport, tcpSequence] as const;
const IS_TCP: NftStatement = { field: l4proto, is: IPPROTO.tcp };
const IS_SYN: NftRule = [IS_TCP, { field: tcpFlags, hasAnyOf: TCP.syn }];
const IS_REPLY: NftStatement = { field: ctDirection, is: conntrackDirection.reply };
const IS_TRANSLATED: NftStatement = { field: ctStatus, hasAnyOf: dnat };

/** Where connections come from. Each has its own shares. */
interface Entrance {
  readonly name: string;
  readonly index: number;
  readonly sharesOf: (service: BalancedService) => BackendShares;
}

const ENTRANCES: readonly Entrance[] = [
  { name: "network", index: FRONT.index, sharesOf: ({ shares }) => shares },
  { name: "gateway", index: GATEWAY_LINK_INDEX, sharesOf: ({ ingress }) => ingress?.shares ?? [] },
];

/** The table of one family. Pure. */
export function balancerTable(
  { clients }: DesiredBalancer,
  family: BalancerFamily,
  support: BalancerSupport,
): NftTable {
  const { version, addressType, addressOf, services } = family;
  const { saddr, daddr } = addressField[version];
  const twice = ({ ip }: { readonly ip: string }) => [addressOf(ip), addressOf(ip)];
  const virtual: NftSet = {
    ...setOf("virtual", [addressType], services.map(twice)),
    data: [addressType],
  };
  const isToItself: NftStatement = { fields: [saddr, daddr], in: "itself" };
  const fromVirtualIp: NftStatement = {
    snat: { fields: [conntrackTuple("original").destination[version]], map: virtual },
  };
  const entrances = ENTRANCES.map((entrance) => planEntrance(entrance, family, support));
  const chains: readonly NftChain[] = [
    { ...HOOKS.balancer.choose, rules: entrances.flatMap(({ rules }) => rules) },
    {
      ...HOOKS.balancer.route,
      rules: [
        // Two shortcuts for the packets of open connections. The other rules would decide alike.
        [{ field: iif, is: BACK.index }, { field: ctStatus, hasAnyOf: assured }, "accept"],
        [
          { field: iif, is: FRONT.index },
          { field: { ...ctStatus, mask: assured | snat }, is: assured },
          { set: metaMark, to: TO_BACK },
          "accept",
        ],
        [
          IS_TCP,
          { field: tcpFlags, hasAnyOf: TCP.rst },
          IS_REPLY,
          { field: ctMark, is: MAY_RETRY },
          { field: { ...ctStatus, mask: assured }, is: 0 },
          "drop",
        ],
        [{ set: metaMark, to: 0 }, { field: iif, isNot: FRONT.index }, "accept"],
        // A replica of this host answers a connection that came to it from the virtual IP.
        [IS_REPLY, { field: ctStatus, hasAnyOf: snat }, IS_TRANSLATED, "accept"],
        [isToItself, "accept"],
        [{ set: metaMark, to: TO_BACK }],
      ],
    },
    {
      ...HOOKS.balancer.forward,
      rules: [
        [IS_TRANSLATED, "accept"],
        [{ field: iif, is: FRONT.index }, { field: oifname, is: BACK.name }, "accept"],
        [{ field: iif, is: BACK.index }, { field: oifname, is: FRONT.name }, "accept"],
      ],
    },
    {
      ...HOOKS.balancer.postrouting,
      // Without this, the answers would not come back here.
      rules: [[isToItself, fromVirtualIp], [{ field: iif, is: GATEWAY_LINK_INDEX }, fromVirtualIp]],
    },
  ];
  return {
    family: version === 4 ? "ip" : "ip6",
    name: SERVICES_TABLE,
    ...(support.hasTimeoutPolicies && { timeoutPolicies: [IMPATIENT] }),
    sets: [
      virtual,
      setOf("itself", [addressType, addressType], clients.map(twice)),
      ...ATTEMPTS.slice(1).map((attempt): NftSet => ({
        ...setOf(`due${attempt}`, SYN_KEY.map(({ type }) => type), []),
        typeOf: SYN_KEY,
        maxElements: MAX_REMEMBERED,
        timeoutMs: ATTEMPT_MS,
      })),
      ...entrances.flatMap(({ sets }) => sets),
    ],
    chains: [...chains, ...entrances.flatMap((one) => one.chains)],
  };
}

/** The packet's mark has the number of its service's shares. The kernel's hash takes only a constant, so each number has a rule. */
function planEntrance(
  { name, index, sharesOf }: Entrance,
  { version, addressType, addressOf, services }: BalancerFamily,
  { hasTimeoutPolicies }: BalancerSupport,
): Pick<NftTable, "sets" | "chains"> & { readonly rules: readonly NftRule[] } {
  const { saddr, daddr } = addressField[version];
  const served = services.map((one) => ({
    ...one,
    address: addressOf(one.ip),
    shares: sharesOf(one),
  }))
    .filter(({ shares }) => shares.length > 0);
  const counts = [...new Set(served.map(({ shares }) => shares.length))].sort((one, other) =>
    one - other
  );
  const shareAmong = (modulus: number): NftField => ({
    type: "mark",
    from: "hash",
    of: [saddr, thSport],
    modulus,
  });
  const ports = served.flatMap(({ address, ports, shares }) =>
    ports.map(({ protocol, port }) => [address, IPPROTO[protocol], port, shares.length])
  );
  const attempts = ATTEMPTS.map((attempt) => {
    const replicas = served.flatMap(({ address, shares }) =>
      shares.flatMap((share, at) =>
        share.slice(0, attempt + 1).slice(-1).map((ip) => [address, at, addressOf(ip)])
      )
    );
    const map: NftSet = {
      ...setOf(`${name}${attempt}`, [addressType, "mark"], replicas),
      data: [addressType],
    };
    const translations = counts.map((count): NftRule => [
      { field: metaMark, is: count },
      { dnat: { fields: [daddr, shareAmong(count)], map } },
    ]);
    if (attempt + 1 === MAX_ATTEMPTS) {
      return { sets: [map], chain: { name: map.name, rules: translations } };
    }
    const withMore = served.filter(({ shares: [share = []] }) => share.length > attempt + 1);
    const more = setOf(
      `${map.name}_not_last`,
      [addressType],
      withMore.map(({ address }) => [address]),
    );
    const allowRetry: NftRule = [
      ...IS_SYN,
      { fields: [daddr], in: more.name },
      { fields: SYN_KEY, addTo: `due${attempt + 1}` },
      { set: ctMark, to: MAY_RETRY },
      ...(hasTimeoutPolicies ? [{ timeoutPolicy: IMPATIENT.name }] : []),
    ];
    return { sets: [map, more], chain: { name: map.name, rules: [allowRetry, ...translations] } };
  });
  return {
    sets: [
      { ...setOf(name, [addressType, "inet_proto", "inet_service"], ports), data: ["mark"] },
      ...attempts.flatMap(({ sets }) => sets),
    ],
    chains: attempts.map(({ chain }) => chain),
    rules: ATTEMPTS.toReversed().map((attempt): NftRule => [
      { field: iif, is: index },
      ...(attempt === 0 ? [] : [...IS_SYN, { fields: SYN_KEY, in: `due${attempt}` }]),
      { set: metaMark, to: { fields: [daddr, l4proto, thDport], map: name } },
      { jump: `${name}${attempt}` },
    ]),
  };
}
