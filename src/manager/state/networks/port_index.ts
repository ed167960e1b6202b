import type { Id, Piece } from "../../../base/mod.ts";
import type { Endpoint, PublishedPort } from "../../../model/mod.ts";
import { EndpointSet } from "./endpoint_set.ts";

/** The ports in mode `ingress`, as some nodes see them. */
export interface ProjectedIngress {
  readonly ports: Piece;
  /** A piece with those for IPv6 clients alone, if there are any. */
  readonly ports6: readonly Piece[];
  readonly hosts: readonly Piece[];
}

/** The same for all nodes. */
interface IngressProjections {
  /** The endpoints that served when these were made. */
  readonly serving: ReadonlySet<Id>;
  /** Nodes of one site see the same, if both can encrypt or both cannot. */
  readonly byAudience: Map<string, ProjectedIngress>;
}

/** The published ports of all hosts. */
export class PortIndex {
  readonly #endpoints = new Map<string, EndpointSet>();
  /** Number of ports in mode `ingress`, counted for each endpoint. */
  #ingressCount = 0;
  /** Null when it may have changed since it was made. */
  projected: IngressProjections | null = null;

  add(endpoint: Endpoint): void {
    for (const port of endpoint.ports) {
      const key = keyOf(port);
      const endpoints = this.#endpoints.get(key) ?? new EndpointSet();
      this.#endpoints.set(key, endpoints);
      endpoints.add(endpoint);
      if (port.mode !== "ingress") continue;
      this.#ingressCount++;
      this.projected = null;
    }
  }

  delete(endpoint: Endpoint): void {
    for (const port of endpoint.ports) {
      const key = keyOf(port);
      const endpoints = this.#endpoints.get(key);
      endpoints?.delete(endpoint);
      if (endpoints?.size === 0) this.#endpoints.delete(key);
      if (port.mode !== "ingress") continue;
      this.#ingressCount--;
      this.projected = null;
    }
  }

  /** Endpoints to which some host leads this port, ordered by id. */
  endpointsAt(port: Pick<PublishedPort, "protocol" | "hostPort">): readonly Endpoint[] {
    return this.#endpoints.get(keyOf(port))?.ordered() ?? [];
  }

  /** For each port in mode `ingress` the endpoints that share it, in the order of the ports. */
  ingress(): readonly (readonly [PublishedPort, readonly Endpoint[]])[] {
    if (this.#ingressCount === 0) return [];
    return [...this.#endpoints].sort(([left], [right]) => left < right ? -1 : 1)
      .flatMap(([key, endpoints]) => {
        const ordered = endpoints.ordered();
        const port = ordered[0]?.ports.find((one) => keyOf(one) === key);
        return port?.mode === "ingress" ? [[port, ordered] as const] : [];
      });
  }
}

function keyOf({ protocol, hostPort }: Pick<PublishedPort, "protocol" | "hostPort">): string {
  return `${protocol} ${hostPort}`;
}
