/** People name a workload as DNS does, such as `mail_api` or `api.shop`. Rules and services store its alias. */
import { quote } from "../../../base/mod.ts";
import type { Endpoint, Network, RuleEnd, RuleTerms } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import {
  BY_NAME,
  findStackService,
  type NameScope,
  type StackService,
  unqualifiedName,
} from "../../../protocol/mod.ts";
import type { View } from "../control.ts";

/** Finds the aliases for the names of one request. A name that is in use as it stands is never changed. */
export class GivenNames {
  readonly #scope: NameScope<Endpoint> | null = null;
  readonly #networkName: string = "";
  readonly #services: ReadonlySet<string> = new Set();

  /** @param network undefined: it is new, so no name is in use */
  constructor(state: View["state"], network: Network | undefined) {
    if (network === undefined) return;
    const { id, compose } = network;
    this.#networkName = network.name;
    this.#services = new Set(state.services(id).map((one) => one.name));
    // Only Compose puts the name of a project before that of a network.
    const name = compose ? network.name : "";
    // Rules and services count, so that a file means the same while its workloads are stopped.
    const stored = new Set([
      ...this.#services,
      ...state.rules(id).flatMap(({ from, to }) => [from, to]).flatMap((end) =>
        end.kind === "name" ? end.name : []
      ),
    ]);
    const holdersOf = (one: string): readonly Endpoint[] => BY_NAME.of(state.endpointsOf(id), one);
    this.#scope = { name, holdersOf, knows: (one) => stored.has(one) || holdersOf(one).length > 0 };
  }

  /** On a network that stacks share, the alias would give the rule to later stacks, too. So the name stays there, and draws a warning. */
  inRule(rule: RuleTerms): RuleTerms {
    const endOf = (end: RuleEnd): RuleEnd => {
      const found = end.kind === "name" && !this.#scope?.knows(end.name)
        ? this.#find(end.name)
        : null;
      return found?.isOwnNetwork ? { kind: "name", name: found.service } : end;
    };
    return { ...rule, from: endOf(rule.from), to: endOf(rule.to) };
  }

  /** @param at points to the service in the request @throws {ApiProblem} if the service would take the name from its workloads */
  inService<Terms extends { readonly name: string; readonly addresses?: unknown }>(
    terms: Terms,
    at: string = "",
  ): Terms {
    const found = terms.addresses === undefined ? this.#find(terms.name) : null;
    if (found === null) return terms;
    if (found.replicas === undefined) return { ...terms, name: found.service };
    throw new ApiProblem(
      "invalid-value",
      `Several projects have ${found.service} on this network. ` +
        `Give the replicas the alias ${quote(terms.name)} first`,
      { field: `${at}/name` },
    );
  }

  #find(name: string): StackService<Endpoint> | null {
    const scope = this.#scope;
    if (scope === null || this.#services.has(name) || scope.holdersOf(name).length > 0) return null;
    const bare = unqualifiedName(name, this.#networkName);
    return bare !== name && scope.knows(bare)
      ? { service: bare, isOwnNetwork: true }
      : findStackService(bare, scope);
  }
}
