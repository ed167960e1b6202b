/** Creates, renames and deletes sites. */
import { Cidr, type Id } from "../../../base/mod.ts";
import type { NetworkRoute, Node, Rule, RuleEnd, Token } from "../../../model/mod.ts";
import { routersOf, splitSpokeRuleName, spokeRuleName } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { hostnamesOf } from "../levels.ts";
import { dropMember } from "../nodes/nodes.ts";
import { placeOf } from "../nodes/sites.ts";
import { moveRecords, type PlacedRecord, recordsNaming } from "../records/spoke_targets.ts";
import { reject, rejectValue, requireRevision } from "../rejected.ts";
import { identified, ordered } from "../rules/rules.ts";
import { replaceHosts } from "../spokes/conversion.ts";
import type { Tables } from "../tables.ts";
import { findSite, hostsOfSite, keepSite, siteNamed } from "./site_table.ts";

/** Maximum number of things of one kind that a refusal names. */
const MAX_NAMED = 10;

/** All that a site would leave behind. */
export interface SiteParts {
  readonly hosts: readonly Node[];
  readonly tokens: readonly Token[];
  /** Those whose routers are all in it. */
  readonly routes: readonly NetworkRoute[];
  /** Those that name it, one of its hosts' interfaces, or addresses behind one of those routes. */
  readonly rules: readonly { readonly networkId: Id; readonly rule: Rule }[];
  /** The DNS records that point to one of its workloads by name. */
  readonly records: readonly PlacedRecord[];
}

export const createSite: Decide<"site.create"> = (tables, { site, isSpoke }) => {
  requireFreeName(tables, site, "/site");
  const tokens = tokensOf(tables, site);
  const ofManagers = tokens.find(({ role }) => role === "manager");
  if (isSpoke && ofManagers !== undefined) {
    rejectValue(
      "/isSpoke",
      `A spoke cannot have managers, but the site has the manager token ${ofManagers.id}`,
    );
  }
  return {
    commit: (revision) => {
      for (const token of isSpoke ? tokens : []) tables.putToken({ ...token, isSpoke, revision });
      return { value: keepSite(tables, site, isSpoke, revision), touched: {} };
    },
  };
};

/** No key changes: each host has the same near and far peers afterwards. */
export const renameSite: Decide<"site.rename"> = (tables, { site, name, ifRevision }) => {
  const before = findSite(tables, site);
  requireRevision(before.revision, ifRevision);
  if (name === site) return { value: before };
  requireFreeName(tables, name, "/name");
  const [heir] = tokensOf(tables, name);
  if (heir !== undefined) {
    reject(
      "name-taken",
      `The token ${heir.id} was issued for a site named ${name}, and would admit hosts to this ` +
        "one. Revoke it first",
      { field: "/name" },
    );
  }
  const renamed = (end: RuleEnd): RuleEnd => {
    const parts = end.kind === "name" ? splitSpokeRuleName(end.name) : null;
    return parts?.site === site ? { kind: "name", name: spokeRuleName(parts.name, name) } : end;
  };
  return {
    commit: (revision) => {
      moveRecords(tables, site, name, revision);
      const hosts = hostsOfSite(tables, site).map(({ site: _, ...node }) => ({
        ...node,
        ...placeOf({ site: name }),
        revision,
      }));
      replaceHosts(tables, hosts, revision);
      for (const token of tokensOf(tables, site)) {
        tables.putToken({ ...token, site: name, revision });
      }
      for (const { networkId, rules } of tables.rules.all()) {
        if (rules.every(({ from, to }) => renamed(from) === from && renamed(to) === to)) continue;
        const next = rules.map((one) =>
          identified({ ...one, from: renamed(one.from), to: renamed(one.to) })
        );
        tables.putRules(networkId, ordered(next));
      }
      const value = { ...before, name, revision };
      tables.storedSites.delete(site);
      tables.storedSites.set(name, value);
      return { value, touched: { subnets: true } };
    },
  };
};

export const deleteSite: Decide<"site.delete"> = (tables, { site, force, ifRevision }) => {
  requireRevision(findSite(tables, site).revision, ifRevision);
  const parts = partsOfSite(tables, site);
  const { hosts, tokens, rules, records } = parts;
  const managers = hosts.filter(({ role }) => role === "manager");
  if (managers.length > 0) {
    reject("in-use", `The site ${site} has managers. Remove or demote ${hostnamesOf(managers)}`);
  }
  if (force !== true && hosts.length + tokens.length + rules.length + records.length > 0) {
    reject(
      "in-use",
      `The site ${site} still has ${describe(tables, parts)}. Use --force to remove them too`,
    );
  }
  return {
    commit: (revision) => {
      moveRecords(tables, site, null, revision);
      for (const token of tokens) tables.deleteToken(token);
      for (const [networkId, lost] of Map.groupBy(rules, (one) => one.networkId)) {
        const gone = new Set(lost.map(({ rule }) => rule));
        tables.putRules(networkId, tables.rules.of(networkId).filter((one) => !gone.has(one)));
      }
      for (const { id } of hosts) {
        const node = tables.nodes.get(id);
        if (node !== undefined) dropMember(tables, node, revision);
      }
      tables.storedSites.delete(site);
      const removedNodes = hosts.map(({ id }) => id);
      return {
        value: { site },
        touched: { removedNodes, subnets: hosts.length + rules.length + records.length > 0 },
      };
    },
  };
};

/** It reads all tokens, rules and DNS records. */
export function partsOfSite(tables: Tables, site: string): SiteParts {
  const hosts = hostsOfSite(tables, site);
  const ids = new Set(hosts.map(({ id }) => id));
  const routes = [...new Set(hosts.flatMap(({ id }) => tables.routes.ofNode(id)))]
    .filter((route) => routersOf(route).every(({ nodeId }) => ids.has(nodeId)))
    .sort((one, other) => one.prefix < other.prefix ? -1 : 1);
  const isOfSite = (networkId: Id, end: RuleEnd): boolean => {
    if (end.kind === "name") return splitSpokeRuleName(end.name)?.site === site;
    if (end.kind === "host") return ids.has(end.nodeId);
    return end.kind === "subnet" &&
      routes.some((route) => route.networkId === networkId && isWithin(end.prefix, route.prefix));
  };
  const rules = tables.rules.all().toSorted((one, other) =>
    one.networkId < other.networkId ? -1 : 1
  )
    .flatMap(({ networkId, rules }) =>
      rules.filter(({ from, to }) => isOfSite(networkId, from) || isOfSite(networkId, to))
        .map((rule) => ({ networkId, rule }))
    );
  return {
    hosts,
    tokens: tokensOf(tables, site),
    routes,
    rules,
    records: recordsNaming(tables, site),
  };
}

function isWithin(inner: string, outer: string): boolean {
  const [part, whole] = [Cidr.parse(inner), Cidr.parse(outer)];
  return whole.overlaps(part) && whole.prefixLength <= part.prefixLength;
}

function tokensOf(tables: Tables, site: string): Token[] {
  return [...tables.tokens.values().filter((token) => token.site === site)];
}

function requireFreeName(tables: Tables, name: string, field: string): void {
  if (siteNamed(tables, name) === undefined) return;
  reject("name-taken", `The site ${name} already exists`, { field });
}

function describe(tables: Tables, { hosts, routes, tokens, rules, records }: SiteParts): string {
  const lists = {
    hosts: hosts.map(({ facts }) => facts.hostname).sort(),
    routes: routes.map(({ prefix }) => prefix),
    tokens: tokens.map(({ id }) => id),
    rules: rules.map(({ networkId, rule }) =>
      `${rule.id} of ${tables.networks.get(networkId)?.name}`
    ),
    records: records.map(({ network, record }) => `${record.name} of ${network.name}`),
  };
  return Object.entries(lists).filter(([, { length }]) => length > 0).map(([kind, names]) =>
    `${kind} (${names.slice(0, MAX_NAMED).join(", ")}${names.length > MAX_NAMED ? ", …" : ""})`
  ).join(", ");
}
