import { canonicalJson, hostOf, type Id } from "../../../base/mod.ts";
import type { Node, NodeFacts, SiteHost } from "../../../model/mod.ts";
import { isRelay, Level, scopeOf, siteOf } from "../../../protocol/mod.ts";

/** All that decides whether two VTEP addresses can be in one site. */
const VTEP_KINDS = ["ipv4", "ipv4-loopback", "ipv6", "ipv6-loopback"];

/** Which members are in which site. */
export class SiteIndex {
  readonly #members = new Map<string, Set<Id>>();
  /** The VTEP addresses of the members, by their kind and site. */
  readonly #vteps = new Map<string, Map<Id, string>>();
  readonly #hubHosts = new Set<Id>();
  #spokeHosts = 0;
  #withIpv6 = 0;
  /** The members that can have no far peers. */
  readonly #nearOnly = new Set<Id>();
  readonly #withoutEsp = new Set<Id>();
  /** The members with a public VTEP address, by site. */
  readonly #public = new Map<string, Set<Id>>();
  /** The entries of `#public` that have several members. */
  readonly #publicGroups = new Map<string, ReadonlySet<Id>>();

  /** The members of each site. */
  get members(): ReadonlyMap<string, ReadonlySet<Id>> {
    return this.#members;
  }

  get areSeveral(): boolean {
    return this.#members.size > 1;
  }

  /** The members that can have no far peers. */
  get nearOnly(): ReadonlySet<Id> {
    return this.#nearOnly;
  }

  /** The members with {@linkcode Node.blockedEsp}. */
  get withoutEsp(): ReadonlySet<Id> {
    return this.#withoutEsp;
  }

  /** The members with a public VTEP address, for each site that has several. */
  get publicGroups(): ReadonlyMap<string, ReadonlySet<Id>> {
    return this.#publicGroups;
  }

  /** The members that are in no spoke. */
  get hubHosts(): ReadonlySet<Id> {
    return this.#hubHosts;
  }

  /**
   * Whether a path between sites may be over IPv6. That takes room in the packets of all sites. So it holds wherever there is
   * a spoke: otherwise one spoke could switch it.
   */
  get hasIpv6(): boolean {
    return this.#withIpv6 + this.#spokeHosts > 0;
  }

  /** Whether a member is the only one of its site, and has far peers. Then no SA has its VTEP address. */
  isAlone(node: Node): boolean {
    return this.areSeveral && this.#members.get(siteOf(node))?.size === 1;
  }

  /** The members of a site that can have no far peers, in order. */
  nearOnlyIn(site: string): readonly Id[] {
    return [...this.#nearOnly.intersection(this.#members.get(site) ?? new Set())].sort();
  }

  /** One VTEP address of each kind that the members of a site have, but for those in `except`. */
  vtepSamples(site: string, except: readonly Node[]): string[] {
    return VTEP_KINDS.flatMap((kind) =>
      this.#vteps.get(`${kind} ${site}`)?.entries()
        .find(([id]) => !except.some((node) => node.id === id))?.[1] ?? []
    );
  }

  /** A node has come, changed or gone. Returns whether the projections of all members show that. */
  replace(before: Node | undefined, after: Node | undefined): boolean {
    const wereSeveral = this.areSeveral;
    if (before !== undefined) {
      if (hasIpv6Underlay(before.facts)) this.#withIpv6--;
      this.#nearOnly.delete(before.id);
      this.#withoutEsp.delete(before.id);
      this.#changePublic(before, "delete");
      if (!this.#hubHosts.delete(before.id)) this.#spokeHosts--;
      const members = this.#members.get(siteOf(before));
      members?.delete(before.id);
      if (members?.size === 0) this.#members.delete(siteOf(before));
      const vteps = this.#vteps.get(vtepKeyOf(before));
      vteps?.delete(before.id);
      if (vteps?.size === 0) this.#vteps.delete(vtepKeyOf(before));
    }
    if (after !== undefined) {
      if (hasIpv6Underlay(after.facts)) this.#withIpv6++;
      if (lackForSites(after.facts) !== null) this.#nearOnly.add(after.id);
      if (after.blockedEsp !== undefined) this.#withoutEsp.add(after.id);
      this.#changePublic(after, "add");
      if (after.isSpoke === true) this.#spokeHosts++;
      else this.#hubHosts.add(after.id);
      const site = siteOf(after);
      this.#members.set(site, (this.#members.get(site) ?? new Set<Id>()).add(after.id));
      const vteps = this.#vteps.get(vtepKeyOf(after)) ?? new Map<Id, string>();
      this.#vteps.set(vtepKeyOf(after), vteps.set(after.id, after.facts.vtepAddress));
    }
    return (wereSeveral || this.areSeveral) && shownOf(before) !== shownOf(after);
  }

  #changePublic(node: Node, change: "add" | "delete"): void {
    if (scopeOf(node.facts.vtepAddress) !== "public") return;
    const site = siteOf(node);
    const ids = this.#public.get(site) ?? new Set<Id>();
    ids[change](node.id);
    if (ids.size > 0) this.#public.set(site, ids);
    else this.#public.delete(site);
    if (ids.size > 1) this.#publicGroups.set(site, ids);
    else this.#publicGroups.delete(site);
  }
}

/** Whether a host carries its networks over IPv6 within its site. */
export function hasIpv6Underlay({ vtepAddress }: Pick<NodeFacts, "vtepAddress">): boolean {
  return vtepAddress.includes(":");
}

/** Why a host can have no far peers, as the rest of a sentence about it; null: it can. */
export function lackForSites({ featureLevel, encryption }: NodeFacts): string | null {
  if (featureLevel < Level.sites) {
    return `has an agent below format level ${Level.sites}: upgrade it`;
  }
  return encryption === "ok" ? null : `cannot encrypt: ${encryption}`;
}

/** A member as hosts of other sites see it, but for its boot key. */
export function siteHostOf(node: Node): Omit<SiteHost, "bootKey"> {
  const { id, index, role, facts: { vtepAddress, controlAddress }, publicAddresses = [] } = node;
  // A manager with a public address on an interface needs no other. Its VTEP may be private all the same.
  const own = role === "manager" ? [hostOf(controlAddress)] : [];
  const hosts = [...publicAddresses.map(hostOf), ...own.filter((host) => host !== vtepAddress)];
  return {
    nodeId: id,
    hostname: node.facts.hostname,
    index,
    site: siteOf(node),
    vtepAddress,
    publicHosts: [...new Set(hosts)],
    isRelay: isRelay(node),
    ...(node.isSpoke && { isSpoke: true }),
  };
}

function vtepKeyOf(node: Node): string {
  const { vtepAddress } = node.facts;
  const family = hasIpv6Underlay(node.facts) ? "ipv6" : "ipv4";
  const isLoopback = vtepAddress === "::1" || vtepAddress.startsWith("127.");
  return `${family}${isLoopback ? "-loopback" : ""} ${siteOf(node)}`;
}

function shownOf(node: Node | undefined): string {
  if (node === undefined) return "";
  const { role, bootKey, facts } = node;
  const isAble = lackForSites(facts) === null;
  return canonicalJson({ ...siteHostOf(node), role, bootKey: bootKey?.revision ?? null, isAble });
}
