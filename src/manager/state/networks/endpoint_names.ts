/**
 * Which endpoints of a network may have which names.
 *
 * - A name leads to one endpoint: no other one has it as its name or as an alias.
 * - An alias may lead to several.
 * - A name that is also an alias of its endpoint is shared: it is unique only on its host, as the name of a container
 *   is. Below `Level.names` it counts as any other name.
 */
import { type Id, quote } from "../../../base/mod.ts";
import type { Endpoint, EndpointNames, Network } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { sharesName } from "./name_index.ts";

/** An endpoint with the names that it wants. */
export type NameClaim = EndpointNames & Pick<Endpoint, "id" | "networkId" | "nodeId">;

/** The names that a command gives in one network. */
export class NameDraft {
  readonly #tables: Tables;
  readonly #network: Network;
  readonly #names = new Set<string>();
  readonly #aliases = new Set<string>();

  constructor(tables: Tables, network: Network) {
    this.#tables = tables;
    this.#network = network;
  }

  /** @param field points to the claim in the command @throws {Rejected} `name-taken` */
  take(claim: NameClaim, field: string): void {
    const { name, aliases } = claim;
    for (const { wanted, at, as, holders } of rivalsOf(this.#tables, claim)) {
      const [holder] = holders;
      const isInCommand = (as === "name" ? this.#names : this.#aliases).has(wanted);
      if (holder === undefined && !isInCommand) continue;
      const what = `${as === "name" ? "is called" : "has the alias"} ${quote(wanted)}`;
      reject("name-taken", `An endpoint of ${this.#network.name} ${what} already`, {
        field: field + at,
        ...(holder === undefined ? {} : { details: { endpoint: holder.id } }),
      });
    }
    if (name !== null) this.#names.add(name);
    for (const alias of aliases) this.#aliases.add(alias);
  }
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
function rivalsOf(tables: Tables, claim: NameClaim): Rivals[] {
  const { id, networkId, nodeId, name, aliases } = claim;
  const { names, endpoints } = tables.networkIndex(networkId);
  const allowsSharing = tables.level >= Level.names;
  const others = (found: readonly Endpoint[]) => found.filter((one) => one.id !== id);
  const called = (wanted: string, unlessOn: (node: Id) => boolean) =>
    others(names.called(wanted)).filter((one) =>
      !(allowsSharing && sharesName(one) && unlessOn(one.nodeId))
    );
  const rivals: Rivals[] = [];
  if (name !== null) {
    const isShared = allowsSharing && sharesName(claim);
    const holders = called(name, (node) => isShared && node !== nodeId);
    rivals.push({ wanted: name, at: "/name", as: "name", holders });
    if (!isShared) {
      const all = names.isAlias(name) ? others(endpoints.ordered()) : [];
      const holders = all.filter((one) => one.aliases.includes(name));
      rivals.push({ wanted: name, at: "/name", as: "alias", holders });
    }
  }
  aliases.forEach((wanted, position) => {
    const holders = called(wanted, () => true);
    rivals.push({ wanted, at: `/aliases/${position}`, as: "name", holders });
  });
  return rivals;
}
