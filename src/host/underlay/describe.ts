import { Cidr } from "../../base/mod.ts";
import {
  type Host,
  hostPrefixes6,
  hostRoutes,
  MAX_HOST_ROUTES,
  missingAddresses,
  underlayMtu,
} from "../../kernel/mod.ts";
import { hostname } from "../../lib/sys/mod.ts";
import type { NodeAddresses, NodeFacts } from "../../model/mod.ts";
import { OWN_LEVEL } from "../../protocol/mod.ts";

/** How often to read the host's facts again: routes change seldom, but a report is sent every 3 s. */
const REFRESH_MS = 10_000;

/** Ports of {@linkcode HostDescription}, and facts that it does not find out itself. */
export interface HostDescriptionOptions {
  /** This machine. */
  readonly host: Host;
  /** Addresses of the node. */
  readonly addresses: () => NodeAddresses;
  /** The cluster's pool: only routes into it are reported. */
  readonly addressPool: () => string;
  /** `ok`, or why this host cannot have encrypted networks. */
  readonly encryption: () => string;
  /** `ok`, or why this host cannot have published ports and a way out. */
  readonly gateway: () => string;
  readonly agentVersion: string;
}

/** Collects the facts about this host for the cluster. */
export class HostDescription {
  readonly #options: HostDescriptionOptions;
  #facts: Omit<NodeFacts, "encryption" | "gateway"> | null = null;
  #madeAtMs = 0;
  #madeFor = "";

  /** Describes this machine as a node with these addresses. */
  constructor(options: HostDescriptionOptions) {
    this.#options = options;
  }

  /** The facts, at most 10 s old. */
  facts(): NodeFacts {
    const nowMs = performance.now();
    const inputs = JSON.stringify([this.#options.addresses(), this.#options.addressPool()]);
    if (this.#facts === null || inputs !== this.#madeFor || nowMs - this.#madeAtMs > REFRESH_MS) {
      this.#facts = this.#describe();
      this.#madeAtMs = nowMs;
      this.#madeFor = inputs;
    }
    const { encryption, gateway } = this.#options;
    return { ...this.#facts, encryption: encryption(), gateway: gateway() };
  }

  #describe(): Omit<NodeFacts, "encryption" | "gateway"> {
    const { host, addresses, addressPool, agentVersion } = this.#options;
    const { controlAddress, vtepAddress } = addresses();
    // Without the address, its link is unknown. The MTU of a different link would change all networks of this host.
    const isMissing = missingAddresses(host, [vtepAddress]).length > 0;
    const lastMtuBytes = isMissing ? this.#facts?.underlayMtuBytes : undefined;
    return {
      hostname: hostname(),
      controlAddress,
      vtepAddress,
      underlayMtuBytes: lastMtuBytes ?? underlayMtu(host, vtepAddress, []),
      hostRoutes: [...hostRoutes(host, Cidr.parse(addressPool())), ...hostPrefixes6(host)].slice(
        0,
        MAX_HOST_ROUTES,
      ),
      agentVersion,
      featureLevel: OWN_LEVEL,
    };
  }
}
