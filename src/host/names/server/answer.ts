import { type Id, IpAddress, type Random } from "../../../base/mod.ts";
import { WORKLOAD_DOMAIN } from "../../../protocol/mod.ts";
import {
  CLASS_IN,
  NOERROR,
  NXDOMAIN,
  TYPE_ANY,
  TYPE_PTR,
  TYPE_SOA,
  ZONE_TYPES,
} from "./constants.ts";
import type { NamedNetwork } from "./directory.ts";
import { type AnswerRecord, type DnsQuery, encodeName, START_OF_AUTHORITY } from "./message.ts";
import { addressesOfRecord, type MatchedRecord, matchWildcard } from "./records.ts";

/** What is known about the name in a question. */
export interface NameAnswer {
  /** The response code: `NOERROR`, also without records, when the name exists. */
  readonly code: typeof NOERROR | typeof NXDOMAIN;
  readonly records: readonly AnswerRecord[];
  /** The name as the workload's program has written it, if it belongs to the cluster. */
  readonly name?: string;
  /** The kind of DNS record that gave the answer, if one did. */
  readonly record?: "exact" | "wildcard";
}

/**
 * How long a name whose workload has ended hides the same name on the client's later networks. That covers a restart.
 * A longer time would punish the operator who removes one of two clashing workloads.
 */
const PRECEDENCE_MS = 60_000;

const SUFFIX = `.${WORKLOAD_DOMAIN}`;
const UNKNOWN: NameAnswer = { code: NXDOMAIN, records: [] };
const EMPTY: NameAnswer = { code: NOERROR, records: [] };

/**
 * Answers a question from the names on these networks; null when the question is not about them. Pure.
 *
 * An existing name without a record of the wanted type is not an error. If a name that has only an IPv4 address
 * got one for its IPv6 address, musl would discard both answers.
 *
 * @param networks in the order of their precedence
 * @param random orders the addresses of a name, so that clients that take the first one share the work
 * @param asking the endpoints of the client
 */
export function answerQuestion(
  { name: asked, type, recordClass }: Pick<DnsQuery, "name" | "type" | "recordClass">,
  networks: readonly NamedNetwork[],
  random: Random,
  asking: readonly Id[] = [],
): NameAnswer | null {
  const wanted = recordClass === CLASS_IN ? type : null;
  const ip = parseReverseName(asked);
  if (ip !== null) return answerReverse(ip, wanted, networks);
  // A validating resolver needs the records of a top-level domain, also if a workload is called `app`.
  if (ZONE_TYPES.has(type) && !asked.includes(".")) return null;
  if (asked === WORKLOAD_DOMAIN) {
    return isAsked(TYPE_SOA, wanted) ? { code: NOERROR, records: [START_OF_AUTHORITY] } : EMPTY;
  }
  const isInDomain = asked.endsWith(SUFFIX);
  const name = isInDomain ? asked.slice(0, -SUFFIX.length) : asked;
  const match = findAddresses(name, networks, { asking, usesWildcards: !isInDomain });
  if (match === null) {
    // Also for the name of a network, because musl ends its search at a name that exists.
    if (isInDomain) return UNKNOWN;
    // "No such name" for `shop` would also deny `web.shop` (RFC 8020).
    return networks.some((network) => network.name === name) ? EMPTY : null;
  }
  const { addresses, ...source } = match;
  if (addresses.length === 0) return { ...UNKNOWN, name, ...source };
  const records = rotated(addresses.filter(({ type }) => isAsked(type, wanted)), random);
  return { code: NOERROR, records, name, ...source };
}

/** Whether a workload or service of the network has `NAME.NETWORK`, or had it recently. Records do not count. */
export function isNameOf(network: NamedNetwork, name: string): boolean {
  return (findFirst(name, [network], []) ?? network.addressesInSpoke(name)) !== null;
}

/** Java asks for ANY when it wants both families. A name has so few records that it gets all (RFC 8482, section 4.1). */
function isAsked(type: number, wanted: number | null): boolean {
  return wanted === type || wanted === TYPE_ANY;
}

/** What a name of the cluster leads to. */
interface Found extends Pick<NameAnswer, "record"> {
  /** None: it has no workload now. */
  readonly addresses: readonly AnswerRecord[];
}

/** Null: the name does not belong to the cluster. */
function findAddresses(
  name: string,
  networks: readonly NamedNetwork[],
  { asking, usesWildcards }: { readonly asking: readonly Id[]; readonly usesWildcards: boolean },
): Found | null {
  const follow = (matched: MatchedRecord, record: "exact" | "wildcard"): Found => ({
    addresses: addressesOfRecord(matched, (target, on) => findFirst(target, [on], [], networks)),
    record,
  });
  const exactly = (name: string, among: readonly NamedNetwork[]): Found | null => {
    const matched = matchExactly(name, among);
    return matched ? follow(matched, "exact") : found(findFirst(name, among, asking, networks));
  };
  const byWildcard = (among: readonly NamedNetwork[]): Found | null => {
    const matched = usesWildcards ? matchWildcard(name, among) : undefined;
    return matched ? follow(matched, "wildcard") : null;
  };
  const dot = name.lastIndexOf(".");
  const named = dot < 0 ? undefined : networks.find((one) => one.name === name.slice(dot + 1));
  if (named === undefined) {
    const exact = exactly(name, networks);
    // A wildcard that has replaced a list of aliases must not wait a day for them to be forgotten.
    const isFree = exact === null ||
      (exact.record === undefined && exact.addresses.length === 0 &&
        !networks.some((one) => isClaimed(name, one)));
    return isFree ? byWildcard(networks) ?? exact : exact;
  }
  const short = name.slice(0, dot);
  // Only this network counts, so that an alias `db.bank` elsewhere cannot stand in for `db` on `bank`.
  const own = exactly(short, [named]) ?? exactly(name, [named]);
  if (own !== null) return own;
  // Many names of networks are top-level domains, too. Their owners must not get the clients of `web.shop`.
  if (!short.includes(".")) return byWildcard([named]) ?? { addresses: [] };
  // A spoke's name comes after all others, and only with its site and network. So it hides none.
  return exactly(name, networks) ?? found(named.addressesInSpoke(short)) ?? byWildcard(networks);
}

function found(addresses: readonly AnswerRecord[] | null): Found | null {
  return addresses && { addresses };
}

/** The record with this name, unless an earlier network has a workload of that name. */
function matchExactly(name: string, networks: readonly NamedNetwork[]): MatchedRecord | undefined {
  const at = networks.findIndex(({ records }) => records.exact(name) !== undefined);
  const network = networks[at];
  const record = network?.records.exact(name);
  if (network === undefined || record === undefined) return undefined;
  return networks.slice(0, at).some((one) => isClaimed(name, one))
    ? undefined
    : { network, record };
}

/** Whether a workload or service has the name, or may just be restarting. */
function isClaimed(name: string, network: NamedNetwork): boolean {
  return network.has(name) || (network.goneForMs(name) ?? Infinity) < PRECEDENCE_MS;
}

/** @param all all networks of the client. A service on any of them decides among its replicas. */
function findFirst(
  name: string,
  networks: readonly NamedNetwork[],
  asking: readonly Id[],
  all: readonly NamedNetwork[] = networks,
): readonly AnswerRecord[] | null {
  const addressesOn = (network: NamedNetwork, alias: string): readonly AnswerRecord[] => {
    const balancer = network.balancerOf(alias, all) ?? network;
    return networks.includes(balancer)
      ? balancer.addressesOf(alias, asking)
      : network.backendAddressesOf(alias, balancer, asking);
  };
  const ofSpoke = networks.find((network) => network.hasInSpoke(name));
  if (ofSpoke !== undefined) return addressesOn(ofSpoke, name);
  let isFormer = false;
  for (const network of networks) {
    if (network.has(name)) return addressesOn(network, name);
    const goneForMs = network.goneForMs(name);
    if (goneForMs === null) continue;
    if (goneForMs < PRECEDENCE_MS) return [];
    isFormer = true;
  }
  for (const network of networks) {
    const alias = network.stackAliasOf(name);
    if (alias !== undefined) return addressesOn(network, alias);
    const derived = network.derivedAddressesOf(name);
    if (derived !== null) return derived;
  }
  return isFormer ? [] : null;
}

function answerReverse(
  ip: string,
  wanted: number | null,
  networks: readonly NamedNetwork[],
): NameAnswer | null {
  const network = networks.find((network) => network.contains(ip));
  if (network === undefined) return null;
  const name = network.reverseNameOf(ip);
  if (name === null) return UNKNOWN;
  if (!isAsked(TYPE_PTR, wanted)) return EMPTY;
  return {
    code: NOERROR,
    records: [{ type: TYPE_PTR, data: encodeName(name.split(".")) }],
  };
}

/** `2.0.64.10.in-addr.arpa` asks for the name of 10.64.0.2 (RFC 1035 section 3.5). IPv6 has a label for each digit (RFC 3596). */
export function parseReverseName(name: string): string | null {
  if (/^([0-9a-f]\.){32}ip6\.arpa$/.test(name)) {
    return `${new IpAddress(6, BigInt(`0x${name.split(".").slice(0, 32).toReversed().join("")}`))}`;
  }
  if (!name.endsWith(".in-addr.arpa")) return null;
  const numbers = name.split(".").slice(0, -2).toReversed();
  const isByte = (text: string) => /^(0|[1-9][0-9]{0,2})$/.test(text) && Number(text) < 256;
  return numbers.length === 4 && numbers.every(isByte) ? numbers.join(".") : null;
}

/** The same items from a random place on. */
function rotated<Item>(items: readonly Item[], random: Random): readonly Item[] {
  if (items.length < 2) return items;
  const start = random.below(items.length);
  return [...items.slice(start), ...items.slice(0, start)];
}
