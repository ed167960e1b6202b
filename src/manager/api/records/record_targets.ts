/** What the names in the targets of DNS records stand for now. */
import type { DnsRecord, Endpoint, Network } from "../../../model/mod.ts";
import {
  BY_NAME,
  BY_SPOKE,
  findStackService,
  isAddressTarget,
  namesOf,
  RecordIndex,
  unqualifiedName,
} from "../../../protocol/mod.ts";
import type { View } from "../control.ts";

type State = View["state"];
/** A network that may not exist yet. */
type Named = Pick<Network, "name" | "records">;

/**
 * Completes a target such as `stock.shop7` to `stock.shop7.NETWORK`, if `shop7` is a spoke now. Only the full form leads into
 * a spoke, so one that joins later under the name `com` cannot take over the target `files.example.com`.
 */
export function withSpokesInFull(
  state: State,
  network: Named,
  records: readonly DnsRecord[],
): readonly DnsRecord[] {
  const others = [...records, ...network.records ?? []];
  const complete = (given: string): string => {
    const target = given.toLowerCase().replace(/\.$/, "");
    const [, site] = /^.+\.([^.]+)$/.exec(target) ?? [];
    if (site === undefined || site === network.name || !state.sites.get(site)?.isSpoke) {
      return given;
    }
    // A target that is stored in its short form keeps its meaning, so that an export applies unchanged.
    const isInUse = network.records?.some(({ to }) => to[0] === target) ||
      others.some(({ name }) => name === target) || new TargetNames(state, network).has(target);
    return isInUse ? given : `${target}.${network.name}`;
  };
  return records.map(({ name, to }) => ({ name, to: to.map(complete) }));
}

/** The names of a network's records whose target does not exist. */
export function unresolvedRecordsOf(state: State, network: Named): readonly string[] {
  if (network.records === undefined) return [];
  const names = new TargetNames(state, network);
  return network.records.filter((one) => names.missingTargetOf(one)).map(({ name }) => name);
}

/** The names of the workloads and services on a network. */
export class TargetNames {
  readonly #state: State;
  readonly #network: Named;
  readonly #services: ReadonlySet<string>;

  /** @param services the names of its services, if a specification replaces them */
  constructor(state: State, network: Named, services?: readonly { readonly name: string }[]) {
    this.#state = state;
    this.#network = network;
    const stored = () => this.#id === undefined ? [] : state.services(this.#id);
    this.#services = new Set((services ?? stored()).map(({ name }) => name));
  }

  /** Whether a service or a workload outside the spokes has exactly this name. */
  has(name: string): boolean {
    return this.#services.has(name) || this.#holdersOf(name).length > 0;
  }

  /** The name at the end of a record's chain, if no workload or service has it. */
  missingTargetOf(record: DnsRecord): string | undefined {
    const [target] = RecordIndex.of(this.#network).endOf(record)?.to ?? [];
    return target === undefined || isAddressTarget(target) || this.#resolves(target)
      ? undefined
      : target;
  }

  /** Whether a record with this target would have an address now. */
  #resolves(target: string): boolean {
    const { name } = this.#network;
    const bare = unqualifiedName(target, name);
    const scope = {
      name,
      knows: (one: string) => this.has(one),
      holdersOf: (one: string) => this.#holdersOf(one),
    };
    return this.has(target) || this.has(bare) || findStackService(bare, scope) !== null ||
      (target.endsWith(`.${name}`) && this.#isInSpoke(bare));
  }

  get #id(): string | undefined {
    return this.#state.networkByName(this.#network.name)?.id;
  }

  #holdersOf(name: string): readonly Endpoint[] {
    if (this.#id === undefined) return [];
    return BY_NAME.of(this.#state.endpointsOf(this.#id), name).filter(({ spoke }) => !spoke);
  }

  #isInSpoke(name: string): boolean {
    const dot = name.lastIndexOf(".");
    return dot > 0 && this.#id !== undefined &&
      BY_SPOKE.of(this.#state.endpointsOf(this.#id), name.slice(dot + 1))
        .some((one) => namesOf(one).includes(name.slice(0, dot)));
  }
}
