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
 * Many servers listen only on IPv4. So over IPv6, a reset is dropped only if a replica of the service has lately accepted a
 * connection of that family. Otherwise the client gets it at once, and tries IPv4.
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
import { rangesOf, singlePorts } from "./port_ranges.ts";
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
/** How long a service counts as one that listens on IPv6. */
const LISTENING_MS = 600_000;
/** In a packet's mark, beside the number of its service's shares: the service has affinity. */
const STICKY = 0x1000000;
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
  { clients, keepers }: DesiredBalancer,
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
  const virtualIp = [conntrackTuple("original").destination[version]];
  const listening: readonly NftSet[] = version === 4 ? [] : [
    {
      ...setOf("listening", [addressType], []),
      maxElements: MAX_REMEMBERED,
      timeoutMs: LISTENING_MS,
    },
  ];
  const kept = keepers?.flatMap(({ ip, ports }) => ports.map((port) => [addressOf(ip), port]));
  const keeping = kept ? [setOf("keepers", [addressType, "inet_service"], kept)] : [];
  const fromGateway: NftStatement = { field: iif, is: GATEWAY_LINK_INDEX };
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
          ...keeping.map(() => ({ field: ctDirection, is: conntrackDirection.original })),
          { set: metaMark, to: TO_BACK },
          "accept",
        ],
        ...listening.map(({ name }): NftRule => [
          ...IS_SYN,
          IS_REPLY,
          IS_TRANSLATED,
          { fields: virtualIp, addTo: name },
        ]),
        [
          IS_TCP,
          { field: tcpFlags, hasAnyOf: TCP.rst },
          IS_REPLY,
          { field: ctMark, is: MAY_RETRY },
          { field: { ...ctStatus, mask: assured }, is: 0 },
          ...listening.map(({ name }) => ({ fields: virtualIp, in: name })),
          "drop",
        ],
        [{ set: metaMark, to: 0 }, { field: iif, isNot: FRONT.index }, "accept"],
        // A replica of this host answers a connection that came to it from the virtual IP, or from the gateway.
        [IS_REPLY, ...kept ? [] : [{ field: ctStatus, hasAnyOf: snat }], IS_TRANSLATED, "accept"],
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
      rules: [
        [isToItself, fromVirtualIp],
        ...keeping.map((
          { name },
        ): NftRule => [fromGateway, IS_TCP, { fields: [daddr, thDport], in: name }, "accept"]),
        [fromGateway, fromVirtualIp],
      ],
    },
  ];
  return {
    family: version === 4 ? "ip" : "ip6",
    name: SERVICES_TABLE,
    ...(support.hasTimeoutPolicies && { timeoutPolicies: [IMPATIENT] }),
    sets: [
      virtual,
      ...listening,
      ...keeping,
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
    mark: sharesOf(one).length + (one.affinity === undefined ? 0 : STICKY),
  }))
    .filter(({ shares }) => shares.length > 0);
  const marksOf = (some: typeof served): readonly number[] =>
    [...new Set(some.map(({ mark }) => mark))].sort((one, other) => one - other);
  const shareOf = (mark: number): NftField => ({
    type: "mark",
    from: "hash",
    of: mark > STICKY ? [saddr] : [saddr, thSport],
    modulus: mark % STICKY,
  });
  const ports = served.flatMap(({ address, ports, mark }) =>
    singlePorts(ports).map(({ protocol, port }) => [address, IPPROTO[protocol], port, mark])
  );
  const ranges = rangesOf(served).map(({ name: range, services, matches }) => ({
    matches,
    map: {
      ...setOf(`${name}_${range}`, [addressType], services.map((one) => [one.address, one.mark])),
      data: ["mark"],
    } satisfies NftSet,
  }));
  const moved = served.filter(({ ports }) => ports.some(({ targetPort }) => targetPort));
  const attempts = ATTEMPTS.map((attempt) => {
    const choicesOf = ({ address, shares }: (typeof served)[number]) =>
      shares.flatMap((share, at) =>
        share.slice(0, attempt + 1).slice(-1).map((ip) => [address, at, addressOf(ip)] as const)
      );
    const map: NftSet = {
      ...setOf(`${name}${attempt}`, [addressType, "mark"], served.flatMap(choicesOf)),
      data: [addressType],
    };
    const targets = moved.flatMap((service) =>
      service.ports.flatMap(({ protocol, port, targetPort }) =>
        targetPort === undefined ? [] : choicesOf(service).map((
          [address, at, replica],
        ) => [address, IPPROTO[protocol], port, at, replica, targetPort])
      )
    );
    const withPorts: NftSet = {
      ...setOf(`${map.name}_ports`, [addressType, "inet_proto", "inet_service", "mark"], targets),
      data: [addressType, "inet_service"],
    };
    const maps = moved.length > 0 ? [map, withPorts] : [map];
    const translations = [
      ...marksOf(moved).map((mark): NftRule => [
        { field: metaMark, is: mark },
        { dnat: { fields: [daddr, l4proto, thDport, shareOf(mark)], map: withPorts } },
      ]),
      ...marksOf(served).map((mark): NftRule => [
        { field: metaMark, is: mark },
        { dnat: { fields: [daddr, shareOf(mark)], map } },
      ]),
    ];
    if (attempt + 1 === MAX_ATTEMPTS) {
      return { sets: maps, chain: { name: map.name, rules: translations } };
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
    return {
      sets: [...maps, more],
      chain: { name: map.name, rules: [allowRetry, ...translations] },
    };
  });
  const lookups: readonly NftRule[] = [
    [{ set: metaMark, to: { fields: [daddr, l4proto, thDport], map: name } }],
    ...ranges.map(({ matches, map }): NftRule => [
      ...matches("thDport"),
      { set: metaMark, to: { fields: [daddr], map: map.name } },
    ]),
  ];
  return {
    sets: [
      { ...setOf(name, [addressType, "inet_proto", "inet_service"], ports), data: ["mark"] },
      ...ranges.map(({ map }) => map),
      ...attempts.flatMap(({ sets }) => sets),
    ],
    chains: attempts.map(({ chain }) => chain),
    rules: ATTEMPTS.toReversed().flatMap((attempt) =>
      lookups.map((lookup): NftRule => [
        { field: iif, is: index },
        ...(attempt === 0 ? [] : [...IS_SYN, { fields: SYN_KEY, in: `due${attempt}` }]),
        ...lookup,
        { jump: `${name}${attempt}` },
      ])
    ),
  };
}
