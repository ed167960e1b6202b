/**
 * Which endpoints of a network may have which names.
 *
 * - A name leads to one endpoint: no other one has it as its name or as an alias.
 * - An alias may lead to several.
 * - These rules hold among the hubs, and within each spoke.
 * - A name that is also an alias of its endpoint is shared: it is unique only on its host, as the name of a container
 *   is. Below `Level.names` it counts as any other name.
 * - An endpoint on a node that the command calls silent loses the names that are in the way.
 */
import { type Id, present, quote } from "../../../base/mod.ts";
import type { Endpoint, EndpointNames, Network } from "../../../model/mod.ts";
import { BY_NAME, Level, sharesName, type Spoke } from "../../../protocol/mod.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** An endpoint with the names that it wants. */
export type NameClaim = EndpointNames & Pick<Endpoint, "id" | "networkId" | "nodeId">;

/** The names that a command gives in one network. */
export class NameDraft {
  readonly #tables: Tables;
  readonly #network: Network;
  readonly #silentNodes: readonly Id[];
  /** The endpoints that lose names, as they will be. */
  readonly #losers = new Map<Id, Endpoint>();
  readonly #names = new Set<string>();
  readonly #aliases = new Set<string>();

  constructor(tables: Tables, network: Network, silentNodes: readonly Id[]) {
    this.#tables = tables;
    this.#network = network;
    this.#silentNodes = silentNodes;
  }

  /** @param field points to the claim in the command @throws {Rejected} `name-taken` */
  take(claim: NameClaim, field: string): void {
    const { name, aliases } = claim;
    const spoke = this.#tables.spokeOfNode(claim.nodeId);
    for (const { wanted, at, as, holders } of rivalsOf(this.#tables, claim, spoke)) {
      const holder = holders.find((one) => !this.#takeFrom(one, wanted));
      const isInCommand = (as === "name" ? this.#names : this.#aliases).has(`${wanted} ${spoke}`);
      if (holder === undefined && !isInCommand) continue;
      const what = `${as === "name" ? "is already called" : "already has the alias"} ${
        quote(wanted)
      }`;
      reject("name-taken", `An endpoint of ${this.#network.name} ${what}`, {
        field: field + at,
        ...(holder === undefined ? {} : { details: { endpoint: holder.id } }),
      });
    }
    if (name !== null) this.#names.add(`${name} ${spoke}`);
    for (const alias of aliases) this.#aliases.add(`${alias} ${spoke}`);
  }

  /** Whether an existing endpoint loses a name or an alias. */
  get hasLosers(): boolean {
    return this.#losers.size > 0;
  }

  /** Takes the names from the endpoints of silent nodes. Call it before the claims are written. */
  commit(revision: number): void {
    for (const loser of this.#losers.values()) {
      const before = present(this.#tables.endpoints.get(loser.id), "The endpoint");
      this.#tables.replaceEndpoint(before, { ...loser, revision });
    }
  }

  /** False: the holder keeps the name. */
  #takeFrom(holder: Endpoint, wanted: string): boolean {
    if (!this.#silentNodes.includes(holder.nodeId)) return false;
    const before = this.#losers.get(holder.id) ?? holder;
    const name = before.name === wanted ? null : before.name;
    const aliases = before.aliases.filter((alias) => alias !== wanted);
    if (changesIngress(before, aliases)) return false;
    this.#losers.set(holder.id, { ...before, name, aliases });
    return true;
  }
}

/** Whether these aliases would change which endpoints share this one's ports of every host. The first alias says that. */
export function changesIngress({ aliases, ports }: Endpoint, next: readonly string[]): boolean {
  return next[0] !== aliases[0] && ports.some(({ mode }) => mode === "ingress");
}

/** The endpoints whose names are in the way of a claim; none when there is no such network. */
export function nameHolders(tables: Tables, claim: NameClaim, spoke: Spoke): Endpoint[] {
  if (!tables.networks.has(claim.networkId)) return [];
  return rivalsOf(tables, claim, spoke).flatMap(({ holders }) => holders);
}

/** The endpoints that keep a claim from one of its names. */
interface Rivals {
  readonly wanted: string;
  /** Points to `wanted` in the claim. */
  readonly at: string;
  /** How the holders have it. */
  readonly as: "name" | "alias";
  /** Ordered by id; often none. */
  readonly holders: readonly Endpoint[];
}

/** Looks for rivals of each name of a claim. */
function rivalsOf(tables: Tables, claim: NameClaim, spoke: Spoke): Rivals[] {
  const { id, networkId, nodeId, name, aliases } = claim;
  const { names, endpoints } = tables.networkIndex(networkId);
  const allowsSharing = tables.level >= Level.names;
  const others = (found: readonly Endpoint[]) => found.filter((one) => one.id !== id);
  const called = (wanted: string, unlessOn: (node: Id) => boolean) =>
    others(names.called(wanted, spoke)).filter((one) =>
      !(allowsSharing && sharesName(one) && unlessOn(one.nodeId))
    );
  const rivals: Rivals[] = [];
  if (name !== null) {
    const isShared = allowsSharing && sharesName(claim);
    const holders = called(name, (node) => isShared && node !== nodeId);
    rivals.push({ wanted: name, at: "/name", as: "name", holders });
    if (!isShared) {
      const all = names.isAlias(name, spoke) ? others(BY_NAME.of(endpoints.table(), name)) : [];
      const holders = all.filter((one) => one.spoke === spoke && one.aliases.includes(name));
      rivals.push({ wanted: name, at: "/name", as: "alias", holders });
    }
  }
  aliases.forEach((wanted, position) => {
    const holders = called(wanted, () => true);
    rivals.push({ wanted, at: `/aliases/${position}`, as: "name", holders });
  });
  return rivals;
}
