/**
 * Finds fixed sources whose packets take the wrong way out.
 *
 * Clouds give a second interface its own routing table, and a rule that selects it by source address. But the kernel routes a
 * forwarded packet before it translates the source, so that rule does not match, and most providers drop the packet.
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import {
  type Connection,
  getRoute,
  type Link,
  NetlinkError,
  type Route,
  type RouteLookup,
  RT_TABLE_MAIN,
} from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { nameServerIn } from "../../protocol/mod.ts";
import type { FixedSource } from "./fixed_sources.ts";

/**
 * Compares the route of a workload's packet with that of the host's own packet from the same source. A difference may be
 * harmless, so the route stays in use.
 *
 * @param links all of the host's
 */
export function findMisroutedSource(
  connection: Connection,
  links: readonly Link[],
  { link, prefix, address }: FixedSource,
): KnownFault | null {
  const inputIndex = links.find(({ name }) => name === link.name)?.index;
  if (inputIndex === undefined) return null;
  // The first address of a directly connected subnet may count as a broadcast address.
  const destination = new IpAddress(4, prefix.address.value + (prefix.prefixLength < 31 ? 1n : 0n));
  const own = lookUp(connection, { destination, source: address });
  if (own === null || own.table === RT_TABLE_MAIN) return null;
  const source = nameServerIn(Cidr.parse(link.subnet));
  const forwarded = lookUp(connection, { destination, source, inputIndex });
  const hops = new Set(hopsOf(own));
  if (forwarded !== null && hopsOf(forwarded).every((hop) => hops.has(hop))) return null;
  const nameOf = ({ nextHops: [hop] }: Route): string =>
    `${links.find(({ index }) => index === hop?.index)?.name}` +
    (hop?.gateway ? ` via ${hop.gateway}` : "");
  return {
    code: "source-misrouted",
    subject: `${prefix}`,
    arguments: {
      source: `${address}`,
      wanted: nameOf(own),
      actual: forwarded === null ? "no route" : nameOf(forwarded),
      link: link.name,
      table: `${own.table}`,
    },
  };
}

/** Null: the packet would not be sent on. */
function lookUp(connection: Connection, lookup: RouteLookup): Route | null {
  const [answer] = connection.getEach([getRoute({ ...lookup, answer: "entry" })]);
  return answer instanceof NetlinkError || answer?.type !== "unicast" ? null : answer;
}

function hopsOf({ nextHops }: Route): readonly string[] {
  return nextHops.map(({ index, gateway }) => `${index} ${gateway}`);
}
