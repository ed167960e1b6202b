import { canonicalJson, type Id, type Json } from "../../../base/mod.ts";
import type { Network, NetworkRoute, NetworkService, Rule, SpecLists } from "../../../model/mod.ts";
import {
  formatRule,
  isManagedRoute,
  routersOf,
  settingsOf,
  spellRule,
} from "../../../protocol/mod.ts";
import { showService } from "../events/show_services.ts";
import type { Tables } from "../tables.ts";

/** Texts by the names of their fields. */
export type SpecFields = Readonly<Record<string, string>>;

/** The texts of the settings that a network has unless it asks for more. */
export const DEFAULT_TEXTS: ReadonlySet<string> = new Set(["false", "0", "allow", "any"]);

/** The specification of a network as flat text, for differences and events. Every replica has the same order. */
export function fieldsOf(
  tables: Tables,
  network: Network,
  rules: readonly Rule[] = tables.rules.of(network.id),
): SpecFields {
  const hostnameOf = (id: Id) => tables.nodes.get(id)?.facts.hostname ?? id;
  const hostnames = (ids: readonly Id[]) => ids.map(hostnameOf).sort();
  const { labels, allowedNodes: allowed, unguardedNodes, records, ...settings } = settingsOf(
    network,
    network.keys,
  );
  const lists: Record<
    keyof SpecLists | "labels" | "records",
    (readonly [key: string, text: string])[]
  > = {
    labels: Object.entries(labels),
    rules: rules.map((rule) => [rule.id, formatRule(spellRule(rule, hostnameOf))]),
    routes: tables.routes.ofNetwork(network.id).filter((route) => !isManagedRoute(route)).map((
      route,
    ) => [route.prefix, formatRoute(route, hostnameOf)]),
    services: [...tables.services.of(network.id)].map((
      [name, service],
    ) => [name, formatService(tables, service)]),
    records: records.map(({ name, to }) => [name, to.join()]),
  };
  const single = {
    ...settings,
    allowedNodes: allowed === "any" ? allowed : { ...allowed, ids: hostnames(allowed.ids) },
    unguardedNodes: hostnames(unguardedNodes).join() || null,
    banned: network.banned?.join(),
    maxConnections: network.maxConnections,
    maxConnectionRate: network.maxConnectionRate,
    addedSubnets: network.addedSubnets?.join(),
    shareLabels: network.shareLabels?.join(),
    labelReaders: network.labelReaders?.join(),
    logConnections: network.logConnections,
    set: network.set,
    exclusive: network.exclusive,
  };
  return Object.fromEntries([
    ...Object.entries(single).filter(([, value]) => (value ?? null) !== null)
      .map((
        [name, value],
      ) => [name, typeof value === "string" ? value : canonicalJson(value as Json)]),
    ...Object.entries(lists).flatMap(([list, items]) =>
      items.sort(([one], [other]) => one < other ? -1 : 1).map((
        [key, text],
      ) => [`${list}.${key}`, text])
    ),
  ]);
}

function formatRoute(route: NetworkRoute, hostnameOf: (id: Id) => string): string {
  const routers = routersOf(route).map(({ nodeId, via, source }) =>
    (via === null ? `host:${hostnameOf(nodeId)}` : `${via} on ${hostnameOf(nodeId)}`) +
    (source === undefined ? "" : ` with source ${source}`)
  );
  const mapping = route.to === undefined ? "" : `, mapped to ${route.to}`;
  return `via ${routers.join(", standby ")}${mapping}${
    route.keepsSource ? ", keeps the source" : ""
  }`;
}

/** Without its address, which never changes, and which a dry run cannot promise. */
function formatService(tables: Tables, service: NetworkService): string {
  const { network: _, ip: __, ...terms } = showService(tables, service)?.fields ?? {};
  return Object.entries(terms).filter(([, value]) => value && value !== "no").map((term) =>
    term.join(" ")
  ).join(", ");
}
