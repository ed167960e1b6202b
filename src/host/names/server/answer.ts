import { IpAddress, type Random } from "../../../base/mod.ts";
import { CLASS_IN, NOERROR, NXDOMAIN, TYPE_A, TYPE_PTR } from "./constants.ts";
import type { NamedNetwork } from "./directory.ts";
import { type AnswerRecord, type DnsQuery, encodeName } from "./message.ts";

/** What is known about the name in a question. */
export interface NameAnswer {
  /** The response code: `NOERROR`, also without records, when the name exists. */
  readonly code: typeof NOERROR | typeof NXDOMAIN;
  readonly records: readonly AnswerRecord[];
}

/**
 * Answers a question from the names on these networks; null when the question is not about them. Pure.
 *
 * An existing name without a record of the wanted type is not an error. If a name that has only an IPv4 address
 * got one for its IPv6 address, musl would discard both answers.
 *
 * @param random orders the addresses of a name, so that clients that take the first one share the work
 */
export function answerQuestion(
  { labels, type, recordClass }: Pick<DnsQuery, "labels" | "type" | "recordClass">,
  networks: readonly NamedNetwork[],
  random: Random,
): NameAnswer | null {
  const wants = (wanted: number) => type === wanted && recordClass === CLASS_IN;
  const ip = parseReverseName(labels);
  const network = ip === null ? undefined : networks.find((network) => network.contains(ip));
  if (ip !== null && network !== undefined) {
    const name = network.nameOf(ip);
    if (name === null) return UNKNOWN;
    const data = encodeName([name, network.name]);
    return { code: NOERROR, records: wants(TYPE_PTR) ? [{ type, data }] : [] };
  }
  const addresses = findAddresses(labels, networks);
  if (addresses.length === 0) return labels.length === 1 ? UNKNOWN : null;
  const records = wants(TYPE_A) ? addresses.map((ip) => addressRecord(ip)) : [];
  return { code: NOERROR, records: rotated(records, random) };
}

const UNKNOWN: NameAnswer = { code: NXDOMAIN, records: [] };

/** `web` is looked up on all networks, `web.shop` on the network `shop`. */
function findAddresses(
  [name, networkName, ...more]: readonly string[],
  networks: readonly NamedNetwork[],
): readonly string[] {
  if (name === undefined || more.length > 0) return [];
  return networks
    .filter((network) => networkName === undefined || network.name === networkName)
    .flatMap((network) => network.addressesOf(name));
}

/** `2.0.64.10.in-addr.arpa` asks for the name of 10.64.0.2 (RFC 1035 section 3.5). */
function parseReverseName(labels: readonly string[]): string | null {
  if (labels.length !== 6 || labels.slice(4).join(".") !== "in-addr.arpa") return null;
  const numbers = labels.slice(0, 4).toReversed();
  const isByte = (text: string) => /^(0|[1-9][0-9]{0,2})$/.test(text) && Number(text) < 256;
  return numbers.every(isByte) ? numbers.join(".") : null;
}

function addressRecord(ip: string): AnswerRecord {
  return { type: TYPE_A, data: IpAddress.parse(ip).toBytes() };
}

/** The same items from a random place on. */
function rotated<Item>(items: readonly Item[], random: Random): readonly Item[] {
  if (items.length < 2) return items;
  const start = random.below(items.length);
  return [...items.slice(start), ...items.slice(0, start)];
}
