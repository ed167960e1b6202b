import { Cidr, type Id, IpAddress, quote } from "../../base/mod.ts";
import type {
  ConnectionEnd,
  ConnectionKind,
  ConnectionQuery,
  QueriedNodes,
} from "../../model/mod.ts";
import {
  coversName,
  ipv4AddressOf,
  isWithinLimits,
  OUTSIDE,
  parseRuleEnd,
  PUBLIC,
  type WithSubnets,
} from "../mod.ts";

/** A field of a query that cannot be read. */
export class FilterError extends Error {
  /** Which one. */
  readonly field: keyof ConnectionQuery;

  /** The message says what to type instead. */
  constructor(field: keyof ConnectionQuery, message: string) {
    super(message);
    this.field = field;
  }
}

/**
 * Returns the test for all of a query but its times.
 *
 * @param patterns those of a limited operator. It sees nothing that crosses the border of a workload which also has other networks.
 * @param nodeIds the nodes whose workloads `host:NAME` selects
 * @param subnets those of the network. With them, a workload's IPv4 address also selects its IPv6 connections.
 * @throws {FilterError}
 */
export function compileFilter(
  query: ConnectionQuery,
  networkName: string,
  patterns?: readonly string[],
  nodeIds?: QueriedNodes,
  subnets?: WithSubnets,
): (kind: ConnectionKind) => boolean {
  const limits = patterns && { networks: patterns };
  const testOf = (field: "from" | "to"): (party: ConnectionEnd) => boolean =>
    orOnNodes(orByIpv4(partyTest(query, field, networkName), subnets), nodeIds?.[field]);
  const [from, to] = [testOf("from"), testOf("to")];
  const port = portTest(query.port);
  return (kind) =>
    (query.verdict ?? kind.verdict) === kind.verdict && port(kind) && from(kind.from) &&
    to(kind.to) && (kind.otherNetworks?.every((name) => isWithinLimits(limits, name)) ?? true);
}

function orOnNodes(
  test: (party: ConnectionEnd) => boolean,
  nodeIds: readonly Id[] = [],
): (party: ConnectionEnd) => boolean {
  return (party) => test(party) || (party.nodeId !== undefined && nodeIds.includes(party.nodeId));
}

function orByIpv4(
  test: (party: ConnectionEnd) => boolean,
  subnets: WithSubnets | undefined,
): (party: ConnectionEnd) => boolean {
  if (subnets?.subnet6 === undefined) return test;
  const known = new Map<string, string | undefined>();
  const ipv4Of = (ip: string): string | undefined =>
    known.getOrInsertComputed(ip, () => ipv4AddressOf(subnets, IpAddress.parse(ip))?.toString());
  return (party) =>
    test(party) ||
    (party.kind !== "outside" && party.ip?.includes(":") === true &&
      test({ ...party, ip: ipv4Of(party.ip) }));
}

function partyTest(
  query: ConnectionQuery,
  field: "from" | "to",
  networkName: string,
): (party: ConnectionEnd) => boolean {
  const text = query[field]?.trim().toLowerCase() ?? "any";
  const [, host, port] = /^(?!(?:host|name|device|spoke):)([^:]+):([0-9]+)$/.exec(text) ?? [];
  if (port !== undefined) {
    throw new FilterError(field, `The port is a separate filter. Use ${host} and the port ${port}`);
  }
  try {
    // Rules demand the prefix, because a mistake there opens a network. Here it could only find nothing.
    const spelled = text === "outside" ? `${OUTSIDE}any` : text.replace(/^\*\./, `${OUTSIDE}*.`);
    return endTest(parseRuleEnd(spelled), networkName);
  } catch (error) {
    if (error instanceof SyntaxError) throw new FilterError(field, error.message);
    throw error;
  }
}

function endTest(
  end: ReturnType<typeof parseRuleEnd>,
  networkName: string,
): (party: ConnectionEnd) => boolean {
  switch (end.kind) {
    case "any":
      return () => true;
    case "subnet":
      return addressTest(end.prefix);
    case "host": {
      const names = [end.node, end.node.replace(/\..*/, "")].map((name) => `host:${name}`);
      return end.node === "any" ? ({ kind }) => kind === "host" : nameTest(names);
    }
    case "name":
      if (end.name === "device:any") return ({ kind }) => kind === "device";
      return nameTest([end.name, end.name.replace(new RegExp(`\\.${networkName}$`), "")]);
    case "outside": {
      const { prefix, name: pattern = PUBLIC } = end;
      const isAt = prefix === undefined ? () => true : addressTest(prefix);
      return (party) =>
        party.kind === "outside" && isAt(party) &&
        (pattern === PUBLIC || namesOf(party).some((name) => coversName(pattern, name)));
    }
  }
}

function namesOf({ name, aliases = [], candidates = [] }: ConnectionEnd): readonly string[] {
  return [...name === undefined ? [] : [name], ...aliases, ...candidates];
}

function nameTest(wanted: readonly string[]): (party: ConnectionEnd) => boolean {
  return (party) => namesOf(party).some((name) => wanted.includes(name));
}

function addressTest(text: string): (party: ConnectionEnd) => boolean {
  const prefix = Cidr.parse(text);
  return ({ ip }) => ip !== undefined && prefix.contains(IpAddress.parse(ip));
}

function portTest(given: string | undefined): (kind: ConnectionKind) => boolean {
  if (given === undefined) return () => true;
  const text = given.trim().toLowerCase();
  if (["tcp", "udp", "icmp"].includes(text)) return ({ protocol }) => protocol === text;
  const ranges = text.split(",").map((part) => {
    const [, first, last = first, protocol] =
      /^([0-9]{1,5})(?:-([0-9]{1,5}))?(?:\/(tcp|udp))?$/.exec(part.trim()) ?? [];
    const range = { first: Number(first), last: Number(last), protocol };
    if (range.first >= 1 && range.first <= range.last && range.last <= 65535) return range;
    throw new FilterError(
      "port",
      `${quote(given)} is not a port such as 5432, 53/udp or 8000-8100, nor tcp, udp or icmp`,
    );
  });
  return ({ protocol, port = 0 }) =>
    ranges.some((one) =>
      port >= one.first && port <= one.last && (one.protocol ?? protocol) === protocol
    );
}
