import { type Clock, closestTo, IpAddress } from "../../../base/mod.ts";
import type { JoinRequest, Node } from "../../../model/mod.ts";
import { ownSiteName, siteOf, UNTRIED } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { RejectedError } from "../rejected_error.ts";
import { UnavailableError } from "../unavailable_error.ts";
import { type EspAtJoinOptions, type EspFinding, testEspAtJoin } from "./esp_at_join.ts";
import { type Joiner, requireNearLeader, requireNearMembers } from "./site_probe.ts";
import type { Witnesses } from "./witnesses.ts";

/** What {@linkcode Placement} needs. */
export interface PlacementOptions extends EspAtJoinOptions {
  readonly witnesses: Witnesses;
  readonly clock: Clock;
}

/**
 * Decides the site of a joining host. It gets a site that has members only if one of them reaches it. A new site needs no
 * proof, because everything between sites is encrypted. The state refuses a host that cannot do that.
 */
export class Placement {
  readonly #options: PlacementOptions;
  /** Sites whose first host is not in the state yet. */
  readonly #founding = new Set<string>();

  constructor(options: PlacementOptions) {
    this.#options = options;
  }

  /**
   * Calls `admit` with the site, and with the result of the ESP probe if the site has members.
   *
   * @param self the leader's node
   * @param replaced the member that leaves with this join. If it is the only one of its site, the site is as good as new
   * @throws {RejectedError | UnavailableError} when the host cannot have the site that it asks for
   */
  async place<Result>(
    request: JoinRequest,
    joiner: Joiner,
    self: Node,
    admit: (site: string, finding?: EspFinding) => Promise<Result>,
    replaced?: Node,
  ): Promise<Result> {
    const { state, witnesses, clock } = this.#options;
    const sites = state().siteMembers;
    const { facts, newSite = false } = request;
    const site = request.site ??
      (newSite
        ? ownSiteName(facts.hostname, [...state().sites.keys(), ...this.#founding])
        : siteOf(self));
    const members = sites.get(site);
    // `apply` checks this again. The probe would only say that the address does not answer.
    const refusal = state().refusalOfVtep(`${joiner.vtep}`, site);
    if (refusal !== null) throw refuseVtep(refusal, joiner, site, state());
    if (members !== undefined) {
      if (newSite) throw refuse("/site", `The site ${site} already exists. Join it with --site`);
      if (replaced !== undefined && members.size === 1 && members.has(replaced.id)) {
        return await admit(site);
      }
      if (site === siteOf(self)) await requireNearLeader(joiner, self, clock);
      else {
        const nodes = [...members].flatMap((id) => state().nodes.get(id) ?? [])
          .filter(({ id }) => id !== replaced?.id);
        await requireNearMembers(joiner, site, nodes, witnesses);
      }
      return await admit(site, await testEspAtJoin(this.#options, request, joiner, { site, self }));
    }
    if (!newSite && !state().sites.has(site)) requireNoTypo(site, [...state().sites.keys()]);
    // The state would refuse a second site, because no member is known to encrypt.
    if (self.facts.encryption === UNTRIED) {
      throw new UnavailableError(
        "unavailable",
        `${self.facts.hostname} is still testing its IPsec support`,
      );
    }
    if (this.#founding.has(site)) {
      throw new UnavailableError(
        "unavailable",
        `The first host of the site ${site} is still joining`,
      );
    }
    this.#founding.add(site);
    try {
      return await admit(site);
    } finally {
      this.#founding.delete(site);
    }
  }
}

/** Names of one series, such as `shop1` and `shop2` or `zone-a` and `zone-b`, are not typos of each other. */
function requireNoTypo(site: string, known: readonly string[]): void {
  const stemOf = (name: string) => name.replace(/-?[0-9]+[a-z]?$|-[a-z]$/, "");
  const meant = closestTo(site, known.filter((name) => stemOf(name) !== stemOf(site)));
  if (meant === undefined) return;
  throw refuse(
    "/site",
    `There is no site ${site}. Did you mean ${meant}? If not, join with --new-site ${site}`,
  );
}

/** If the site has the other family, the details let a host that lacks that family ask for a site of its own. */
function refuseVtep(
  message: string,
  { vtep }: Joiner,
  site: string,
  state: ClusterState,
): RejectedError {
  const field = "/facts/vtepAddress";
  const [first = ""] = state.siteMembers.get(site) ?? [];
  const { family } = IpAddress.parse(state.nodes.get(first)?.facts.vtepAddress ?? `${vtep}`);
  if (family === vtep.family) return refuse(field, message);
  return new RejectedError({
    code: "invalid-value",
    message: `${message}, or a site of its own (--new-site NAME)`,
    field,
    details: { site, family },
  });
}

function refuse(field: string, message: string): RejectedError {
  return new RejectedError({ code: "invalid-value", message, field });
}
