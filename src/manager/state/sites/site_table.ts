/** Which sites there are. Below the level that stores them, they follow from the nodes and the tokens. */
import type { Node, Site } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** The site of that name. */
export function siteNamed(tables: Tables, name: string): Site | undefined {
  return tables.level >= Level.fleets ? tables.storedSites.get(name) : impliedSite(tables, name);
}

/** @throws {Rejected} when there is no site of that name */
export function findSite(tables: Tables, name: string): Site {
  return siteNamed(tables, name) ??
    reject("not-found", `There is no site ${name}. See \`agent site ls\``, { field: "/site" });
}

/** All sites, by name. */
export function allSites(tables: Tables): ReadonlyMap<string, Site> {
  if (tables.level >= Level.fleets) return tables.storedSites;
  const ofTokens = tables.tokens.values().flatMap(({ site, isSpoke }) =>
    isSpoke && site ? [site] : []
  );
  const names = [...new Set([...tables.sites.members.keys(), ...ofTokens])].sort();
  return new Map(names.flatMap((name) => {
    const site = impliedSite(tables, name);
    return site === undefined ? [] : [[name, site]];
  }));
}

/** Whether a site is a hub or a spoke; undefined if there is no such site. Unlike `siteNamed`, it reads at most one member. */
export function kindOfSite(tables: Tables, name: string): "hub" | "spoke" | undefined {
  const [member] = tables.sites.members.get(name) ?? [];
  // All members of a site agree, so their order does not matter.
  const source = tables.level < Level.fleets && member !== undefined
    ? tables.nodes.get(member)
    : siteNamed(tables, name);
  return source && (source.isSpoke ? "spoke" : "hub");
}

/** Whether a site is a spoke. */
export function isSpokeSite(tables: Tables, name: string): boolean {
  return kindOfSite(tables, name) === "spoke";
}

/** The members of a site, ordered by id. */
export function hostsOfSite(tables: Tables, name: string): Node[] {
  return [...tables.sites.members.get(name) ?? []].sort().flatMap((id) =>
    tables.nodes.get(id) ?? []
  );
}

/** Stores the sites of a cluster that rises to their level. A hub that is younger than a spoke wants a confirmation. */
export function migrateSites(tables: Tables, revision: number): void {
  const sites = [...allSites(tables).values()];
  const sinceMs = sites.reduce(
    (first, { isSpoke, createdAtMs }) => isSpoke ? Math.min(first, createdAtMs) : first,
    Infinity,
  );
  for (const site of sites) {
    const isDoubtful = !site.isSpoke && site.createdAtMs > sinceMs &&
      !hasManager(tables, site.name);
    tables.storedSites.set(site.name, {
      ...site,
      ...(isDoubtful && { confirmation: "wanted" }),
      revision,
    });
  }
}

/**
 * Makes the sites that a command has given their first host, and ends the hubs that have lost their last one. It runs after the
 * command, so a host that replaces the only one of a hub does not make a new hub.
 */
export function settleSites(tables: Tables, revision: number): void {
  for (const name of tables.level >= Level.fleets ? [...tables.changedSites].sort() : []) {
    const [member] = tables.sites.members.get(name) ?? [];
    const site = tables.storedSites.get(name);
    if (member === undefined) {
      if (!site?.isSpoke && site?.confirmation !== "confirmed") tables.storedSites.delete(name);
    } else if (site === undefined) {
      const isSpoke = tables.spokeOfNode(member) !== undefined;
      const isDoubtful = !isSpoke && !hasManager(tables, name) &&
        tables.storedSites.values().some((one) => one.isSpoke);
      tables.storedSites.set(name, {
        name,
        isSpoke,
        ...(isDoubtful && { confirmation: "wanted" }),
        createdAtMs: tables.timeMs,
        revision,
      });
    }
  }
  tables.changedSites.clear();
}

/** Makes a site that stays without hosts, or changes one into that. */
export function keepSite(tables: Tables, name: string, isSpoke: boolean, revision: number): Site {
  const site: Site = {
    name,
    isSpoke,
    ...(!isSpoke && { confirmation: "confirmed" }),
    createdAtMs: tables.storedSites.get(name)?.createdAtMs ?? tables.timeMs,
    revision,
  };
  if (tables.level >= Level.fleets) tables.storedSites.set(name, site);
  return site;
}

/** A site without members is a spoke if a token says so. */
function impliedSite(tables: Tables, name: string): Site | undefined {
  const hosts = hostsOfSite(tables, name);
  const times = hosts.length > 0 ? hosts.map(({ joinedAtMs }) => joinedAtMs) : [
    ...tables.tokens.values().filter(({ site, isSpoke }) => site === name && isSpoke === true)
      .map(({ created }) => created.timeMs),
  ];
  if (times.length === 0) return undefined;
  const isSpoke = hosts.length === 0 || hosts[0]?.isSpoke === true;
  return { name, isSpoke, createdAtMs: Math.min(...times), revision: 0 };
}

function hasManager(tables: Tables, name: string): boolean {
  const members = tables.sites.members.get(name);
  return tables.managers.keys().some((id) => members?.has(id));
}
