import type { Id } from "../../base/mod.ts";
import type { SeenDevices } from "../../health/mod.ts";
import type { DnsRecord } from "../../model/mod.ts";
import type {
  CheckDigestView,
  EndpointView,
  NetworkView,
  NodeView,
  RouteView,
  ServiceView,
} from "../../protocol/schema/mod.ts";
import type { Sight } from "./lookout.ts";
import { hasSites } from "./path_rows.ts";
import type { SeenRules } from "./rule_rows.ts";
import { labelTexts } from "./words.ts";

/** Whether one of the texts is what a person searches for. */
export type Matcher = (...texts: readonly string[]) => boolean;

/** Matches a part of a text in any case. In double quotes, it matches only whole words. */
export function matcherOf(search: string): Matcher {
  const wanted = search.trim().toLowerCase();
  if (wanted === "") return () => true;
  const [, word] = /^"(.+)"$/.exec(wanted) ?? [];
  const matches = (text: string) =>
    word === undefined
      ? text.includes(wanted)
      : text === word || text.split(/[:,]? /).includes(word);
  return (...texts) => texts.some((text) => matches(text.toLowerCase()));
}

/** The texts by which an endpoint is found. */
export function endpointTexts(
  { name, aliases, ip, ip6 = "", ports }: Pick<
    EndpointView,
    "name" | "aliases" | "ip" | "ip6" | "ports"
  >,
): readonly string[] {
  return [
    name ?? "",
    ip,
    ip6,
    ...aliases,
    ...ports.flatMap(({ hostPort, port }) => [`${hostPort}`, `${port}`]),
  ];
}

/** A network, and all that is known about it. */
export interface FoundNetwork {
  readonly view: NetworkView;
  readonly colour: number;
  readonly check: CheckDigestView | undefined;
  /** All hosts that have an endpoint on it. */
  readonly members: ReadonlySet<Id>;
  /** Those that the search has found. */
  readonly endpoints: readonly EndpointView[];
  /** All its services. */
  readonly services: readonly ServiceView[];
  /** The devices that the search has found, or all if it has found the network. */
  readonly devices: SeenDevices | undefined;
  /** The DNS records that the search has found, or all if it has found the network. */
  readonly records: readonly DnsRecord[];
  /** All its routes. */
  readonly routes: readonly RouteView[];
  /** Those for the port that is searched, if it has any; otherwise all. Undefined: they were not read. */
  readonly rules: SeenRules | undefined;
}

/** The part of a cluster that a search has found. */
export interface SearchResult {
  readonly nodes: readonly NodeView[];
  /** Oldest first. */
  readonly networks: readonly FoundNetwork[];
  /** The name of any host, found or not. */
  readonly hostnameOf: (id: Id) => string;
}

/**
 * A host or a network that matches brings its endpoints. An endpoint brings its host and its network. A port also finds the
 * networks that have a rule for it, or have refused it.
 */
export function find(
  { nodes = [], networks = [], services = [], routes = [], devices = [], details }: Sight,
  search: string,
): SearchResult {
  const { endpoints = [], checks = [], rules = [] } = details ?? {};
  const matches = matcherOf(search);
  const [, port] = /^"?([0-9]{1,5})"?$/.exec(search.trim()) ?? [];
  const rulesOfPort = port === undefined
    ? []
    : rules.flatMap((seen) => forPort(seen, Number(port)) ?? []);
  const showsSites = hasSites(nodes);
  const matching = new Set([
    ...nodes.filter(({ hostname, vtepAddress, role, site = "", labels }) =>
      matches(hostname, vtepAddress, role, showsSites ? site : "", ...labelTexts(labels))
    ),
    ...networks.filter(({ name, subnet, addedSubnets = [], subnet6 = "", labels }) =>
      matches(name, subnet, subnet6, ...addedSubnets, ...labelTexts(labels))
    ),
  ].map(({ id }) => id));
  for (const { counts } of rulesOfPort) matching.add(counts.networkId);
  const routers = new Set(
    routes.flatMap((route) =>
      [route, ...route.standbys ?? []].filter(({ source = "" }) => matches(route.prefix, source))
    ).map(({ endpointId }) => endpointId),
  );
  const isFound = (one: EndpointView) =>
    routers.has(one.id) || matching.has(one.nodeId) || matching.has(one.networkId) ||
    matches(...endpointTexts(one));
  const found = new Set(matching);
  for (const { nodeId, networkId } of endpoints.filter(isFound)) found.add(nodeId).add(networkId);
  const devicesOf = new Map<Id, SeenDevices>();
  for (const { access, items: all } of devices) {
    const items = all.filter(({ name, group, ip }) =>
      matching.has(access.networkId) || matches(name, group, ip)
    );
    devicesOf.set(access.networkId, { access, items });
    if (items.length > 0) found.add(access.networkId);
  }
  const recordsOf = new Map<Id, readonly DnsRecord[]>();
  for (const { id, records: all = [] } of networks) {
    const records = matching.has(id) ? all : all.filter(({ name, to }) => matches(name, ...to));
    recordsOf.set(id, records);
    if (records.length > 0) found.add(id);
  }

  const endpointsOf = Map.groupBy(endpoints, ({ networkId }) => networkId);
  const servicesOf = Map.groupBy(services, ({ networkId }) => networkId);
  const routesOf = Map.groupBy(routes, ({ networkId }) => networkId);
  const checkOf = new Map(checks.map((check) => [check.networkId, check]));
  const hostnames = new Map(nodes.map(({ id, hostname }) => [id, hostname]));
  const byAge = networks.toSorted((a, b) => Date.parse(a.createdAt) - Date.parse(b.createdAt));
  return {
    nodes: nodes.filter(({ id }) => found.has(id)),
    networks: byAge.flatMap((view, colour) => {
      if (!found.has(view.id)) return [];
      const all = endpointsOf.get(view.id) ?? [];
      const members = new Set(all.map(({ nodeId }) => nodeId));
      return {
        view,
        colour,
        check: checkOf.get(view.id),
        members,
        endpoints: all.filter(isFound),
        services: servicesOf.get(view.id) ?? [],
        devices: devicesOf.get(view.id),
        records: recordsOf.get(view.id) ?? [],
        routes: routesOf.get(view.id) ?? [],
        rules: [...rulesOfPort, ...rules].find(({ counts }) => counts.networkId === view.id),
      };
    }),
    // The lists are read at different moments, so a host may be missing.
    hostnameOf: (id) => hostnames.get(id) ?? id,
  };
}

/** The rules and the refusals whose ports include this one; null: there are none. */
function forPort({ rules, counts }: SeenRules, port: number): SeenRules | null {
  const items = rules.items.filter(({ ports }) =>
    ports.some(({ first, last }) => first <= port && port <= last)
  );
  const refused = counts.refused.filter(({ port: first, lastPort }) =>
    first !== null && first <= port && port <= (lastPort ?? first)
  );
  if (items.length + refused.length === 0) return null;
  return { rules: { ...rules, items }, counts: { ...counts, refused } };
}
