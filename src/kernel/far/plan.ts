/**
 * What the far side needs, in its order: its settings, the blocks and the guard; then the carrier; last
 * what makes it a relay. Pure.
 */
import { IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  addAddress,
  deleteAddress,
  deleteLink,
  deletePolicy,
  IFF_NOARP,
  type InterfaceAddress,
  type Link,
  type NewLink,
  type NewPolicy,
  type Policy,
  replacePolicy,
  replaceRoute,
  type Request,
  setLink,
} from "../../lib/netlink/mod.ts";
import { CARRIER_PORT, CARRIER_VNI, farAddressOf } from "../../protocol/mod.ts";
import {
  batch,
  deletion,
  type DscpOption,
  isOnlyFromOwnPort,
  LINK_GROUP,
  LOCAL_PORT_RANGE,
  NOTHING,
  type ObservedNamespace,
  onlyFrom,
  planDscp,
  planPresentSettings,
  type RangeEnd,
  type Setting,
  sourcePortSettings,
} from "../access/mod.ts";
import { BLOCKS, FAR_ADDRESSES, farTable, isAsMade, RELAY_POLICIES } from "./guards.ts";
import { carrierMacOf, CARRIERS, FAR_NAMESPACE } from "./names.ts";
import { type FarStep, makeCarrier, setGuard, setUp, toXfrm } from "./steps.ts";

/** What the far side depends on. */
export interface DesiredCarrier extends DscpOption {
  /** Of this node. */
  readonly index: number;
  /** MTU of the carrier. */
  readonly mtuBytes: number;
  /** Whether paths may be over IPv6. */
  readonly hasIpv6: boolean;
  /** Whether it passes on ESP between other hosts. */
  readonly isRelay: boolean;
}

/** What the kernel has in the namespace. Its routes are of the main table, its settings of {@linkcode SETTING_NAMES}. */
export interface ObservedFar extends ObservedNamespace {
  /** The kernel's policies in the places of the blocks and of a relay's policies. */
  readonly policies: ReadonlyMap<NewPolicy, Policy>;
  /** Whether the guard's table is as desired. */
  readonly hasGuard: boolean;
}

/** The changes that are due. */
export interface FarPlan {
  /** Until all of these are done, the carrier must not be up. */
  readonly guards: readonly FarStep[];
  /** The carrier, and what makes the host a relay. */
  readonly carrier: readonly FarStep[];
}

const DEVICES = Object.values(CARRIERS).map(({ name }) => name);

/** A kernel without IPv6 lacks this setting. */
const OF_IPV6 = "net/ipv6/conf/all/disable_ipv6";

/** A new namespace takes the host's values, and a new link those of `default`. */
const SETTINGS: readonly Setting[] = ["all", "default", ...DEVICES].flatMap((scope): Setting[] => [
  [`net/ipv6/conf/${scope}/disable_ipv6`, "1"],
  // A relay sends packets out where they came in, which is the case for a redirect.
  ...["disable_xfrm", "disable_policy", "send_redirects", "rp_filter"]
    .map((name): Setting => [`net/ipv4/conf/${scope}/${name}`, "0"]),
]);

/** A change of the first one changes the others. */
const FORWARDING = [
  "net/ipv4/ip_forward",
  ...DEVICES.map((name) => `net/ipv4/conf/${name}/forwarding`),
];

/** Names of the settings that a plan has to know. */
export const SETTING_NAMES: readonly string[] = [
  ...SETTINGS.map(([name]) => name),
  ...FORWARDING,
  LOCAL_PORT_RANGE,
];

/**
 * Compares the far side with what it should be.
 *
 * @param there null when there is no namespace. Its settings are not known then, so plan again after it is made.
 */
export function planFar(
  desired: DesiredCarrier,
  there: ObservedFar | null,
  end: RangeEnd,
): FarPlan {
  const observed = there ?? { ...NOTHING, policies: new Map(), hasGuard: false };
  const set = (wanted: readonly Setting[]): readonly FarStep[] =>
    planPresentSettings(FAR_NAMESPACE, observed, wanted);
  const forwarding = set(FORWARDING.map((name) => [name, desired.isRelay ? "1" : "0"]));
  const relay = desired.isRelay ? [...planPolicies(RELAY_POLICIES, observed), ...forwarding] : [];
  const noRelay = desired.isRelay ? [] : [
    ...forwarding,
    ...RELAY_POLICIES.filter((one) => observed.policies.has(one)).map(deletePolicy).map(toXfrm),
  ];
  const overIpv6 = desired.hasIpv6 && (there?.settings.has(OF_IPV6) ?? true)
    ? planCarrier(6, desired, observed, end)
    : linksInPlace(6, observed).map(({ index }) => deletion(FAR_NAMESPACE, deleteLink(index)));
  return {
    guards: [
      ...set([...SETTINGS, ...sourcePortSettings(CARRIER_PORT, end)]),
      ...planPolicies(BLOCKS, observed),
      ...(observed.hasGuard ? [] : [setGuard(farTable(desired))]),
      ...noRelay,
    ],
    // A failure of the device for IPv6 must not stop the paths over IPv4.
    carrier: [...planCarrier(4, desired, observed, end), ...relay, ...overIpv6],
  };
}

function planPolicies(wanted: readonly NewPolicy[], { policies }: ObservedFar): readonly FarStep[] {
  return wanted.filter((policy) => {
    const observed = policies.get(policy);
    return observed === undefined || !isAsMade(observed, policy);
  }).map(replacePolicy).map(toXfrm);
}

function linksInPlace(family: IpFamily, { links }: ObservedFar): readonly Link[] {
  const { name, index } = CARRIERS[family];
  return [...links.values()].filter((link) => link.index === index || link.name === name);
}

function planCarrier(
  family: IpFamily,
  desired: DesiredCarrier,
  observed: ObservedFar,
  end: RangeEnd,
): readonly FarStep[] {
  const { name, index } = CARRIERS[family];
  const { mtuBytes } = desired;
  const inPlace = linksInPlace(family, observed);
  const link = inPlace.find((one) => isCarrier(one, family, desired, end));
  const address = IpAddress.parse(farAddressOf(desired.index));
  const addresses = link === undefined
    ? []
    : observed.addresses.filter((one) => one.index === index);
  const isOwn = (one: InterfaceAddress): boolean =>
    one.address.equals(address) && one.prefixLength === 32;
  const hasRoute = link !== undefined && link.up &&
    observed.routes.some(({ destination, nextHops: [hop] }) =>
      destination.equals(FAR_ADDRESSES) && hop?.index === index && hop.gateway === null
    );
  const steps: FarStep[] = [];
  const ask = (request: Request): number => steps.push(batch(FAR_NAMESPACE, [request]));
  for (const other of inPlace) if (other !== link) ask(deleteLink(other.index));
  if (link === undefined) steps.push(makeCarrier(newCarrier(family, desired, end)));
  else if (link.mtuBytes !== mtuBytes) ask(setLink(index, { mtuBytes }));
  if (link !== undefined) steps.push(...planDscp(FAR_NAMESPACE, link, desired));
  // With the length of the prefix, the last node's address would be the broadcast address.
  if (!addresses.some(isOwn)) ask(addAddress({ index, address, prefixLength: 32 }));
  for (const { peer, ...other } of addresses.filter((one) => !isOwn(one))) {
    ask(deleteAddress({ ...other, ...(peer !== null && { peer }) }));
  }
  if (link === undefined || !link.up || (link.flags & IFF_NOARP) === 0) {
    steps.push(setUp(name, index));
  }
  // A path over IPv6 has a route of its own: see `carrier_tables.ts`.
  if (family === 4 && !hasRoute) ask(replaceRoute({ destination: FAR_ADDRESSES, index }));
  return steps;
}

/** It has no `local` address, so its packets follow the host's routes wherever the host moves. */
function newCarrier(
  family: IpFamily,
  { index, mtuBytes, copiesDscp = false }: DesiredCarrier,
  end: RangeEnd,
): NewLink {
  return {
    ...CARRIERS[family],
    address: carrierMacOf(index),
    mtuBytes,
    group: LINK_GROUP,
    kind: {
      kind: "vxlan",
      vni: CARRIER_VNI,
      port: CARRIER_PORT,
      // A NAT lets answers in only at the port that packets came from.
      sourcePorts: onlyFrom(CARRIER_PORT, end),
      learning: false,
      copiesDscp,
      // Translators to IPv6 drop UDP without one. It cannot be changed, so a device of release 0.2.0 stays as it is.
      udpChecksum: true,
      // This only chooses the family.
      ...(family === 6 && { local: IpAddress.parse("::") }),
    },
  };
}

function isCarrier(link: Link, family: IpFamily, desired: DesiredCarrier, end: RangeEnd): boolean {
  const { name, index, address, group, info } = link;
  return name === CARRIERS[family].name && index === CARRIERS[family].index &&
    address === carrierMacOf(desired.index) &&
    group === LINK_GROUP && info?.kind === "vxlan" && info.vni === CARRIER_VNI &&
    info.port === CARRIER_PORT && isOnlyFromOwnPort(info, end) && !info.learning &&
    info.local === null &&
    info.remote === null;
}
