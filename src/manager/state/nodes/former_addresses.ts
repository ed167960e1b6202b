import type { Id } from "../../../base/mod.ts";
import type { Spoke } from "../../../protocol/mod.ts";
import { type Check, integer, object } from "../check.ts";
import { endpointName, id, site } from "../validate.ts";

/** Maximum number of former addresses in the cluster. The oldest is forgotten first. */
export const MAX_FORMER_ADDRESSES = 32_768;

/** Maximum number of those of one spoke, so that it pushes out no others. */
const MAX_OF_SPOKE = 64;

/** The address that a named endpoint had when it was deleted. No endpoint has the address now. */
export interface FormerAddress {
  readonly networkId: Id;
  readonly name: string;
  /** IPv4, as a number. */
  readonly ip: number;
  /** Only for a shared name, which has an address on each host. */
  readonly nodeId?: Id;
  /** The spoke to which the name belongs. */
  readonly spoke?: string;
}

/** A name, as an endpoint on one node has it. */
interface NameOnNode extends Pick<FormerAddress, "networkId" | "name"> {
  readonly nodeId: Id | undefined;
  readonly spoke: Spoke;
}

/** A former address in a snapshot. */
export const formerAddress: Check<FormerAddress> = object({
  networkId: id,
  name: endpointName,
  ip: integer(0, 2 ** 32 - 1),
}, { nodeId: id, spoke: site });

/** Remembers addresses by name, so that a workload gets the same one after a restart. */
export class FormerAddresses {
  readonly #byName = new Map<string, FormerAddress>();
  readonly #byNetwork = new Map<Id, Map<number, FormerAddress>>();
  readonly #bySpoke = new Map<string, Set<FormerAddress>>();
  readonly #onForgotten: (former: FormerAddress) => void;

  /** @param onForgotten called for each address that is no longer held back */
  constructor(onForgotten: (former: FormerAddress) => void) {
    this.#onForgotten = onForgotten;
  }

  /** Oldest first. */
  all(): FormerAddress[] {
    return [...this.#byName.values()];
  }

  /** Those of one network by address, oldest first. */
  of(networkId: Id): ReadonlyMap<number, FormerAddress> {
    return this.#byNetwork.get(networkId) ?? new Map();
  }

  /** The address for an endpoint of this name on this node. */
  named(name: NameOnNode): FormerAddress | undefined {
    return this.#byName.get(keyOf(name)) ?? this.#byName.get(keyOf({ ...name, nodeId: undefined }));
  }

  /** An endpoint on this node has the name again. */
  forgetName(name: NameOnNode): void {
    this.forget(this.#byName.get(keyOf(name)));
    this.forget(this.#byName.get(keyOf({ ...name, nodeId: undefined })));
  }

  /** Adds one as the newest. */
  add(former: FormerAddress): void {
    const { networkId, ip, spoke } = former;
    this.#byName.set(keyOf(former), former);
    this.#byNetwork.set(networkId, (this.#byNetwork.get(networkId) ?? new Map()).set(ip, former));
    if (spoke !== undefined) {
      const own = this.#bySpoke.get(spoke) ?? new Set<FormerAddress>();
      this.#bySpoke.set(spoke, own.add(former));
      if (own.size > MAX_OF_SPOKE) this.forget(own.values().next().value);
    }
    if (this.#byName.size > MAX_FORMER_ADDRESSES) this.forget(this.#byName.values().next().value);
  }

  /** Does nothing for `undefined`. */
  forget(former: FormerAddress | undefined): void {
    if (former === undefined) return;
    const { networkId, ip, spoke = "" } = former;
    this.#byName.delete(keyOf(former));
    this.#bySpoke.get(spoke)?.delete(former);
    if (this.#bySpoke.get(spoke)?.size === 0) this.#bySpoke.delete(spoke);
    const byIp = this.#byNetwork.get(networkId);
    byIp?.delete(ip);
    if (byIp?.size === 0) this.#byNetwork.delete(networkId);
    this.#onForgotten(former);
  }
}

function keyOf({ networkId, name, nodeId = "", spoke = "" }: FormerAddress | NameOnNode): string {
  return `${networkId}${name} ${nodeId} ${spoke}`;
}
