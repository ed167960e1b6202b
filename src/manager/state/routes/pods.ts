/**
 * Hands out the prefixes of a pod range.
 *
 * A node keeps its prefix until the node or the route is removed, because pods may outlast its endpoint. Prefixes are handed
 * out in turn, so a freed one comes last: Kubernetes may still list its addresses behind Services.
 */
import { type Id, present } from "../../../base/mod.ts";
import type { KubernetesRanges, Network, NetworkRoute, Node } from "../../../model/mod.ts";
import { podPrefixesOf } from "../../../protocol/mod.ts";
import { hostnamesOf } from "../levels.ts";
import { requireFreeOnHosts } from "../networks/free_subnets.ts";
import { formatIpv4Prefix, prefixSize } from "../networks/prefix_index.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { overlap, requireNoHostsIn, requireOutsidePool, requireUnclaimed } from "./claims.ts";
import { ipv4Prefix } from "./route_table.ts";
import { endpointOfRoute } from "./routes.ts";

/** Checks the ranges of a new network with this subnet. @throws {Rejected} naming what is in the way */
export function requireFreeRanges(tables: Tables, ranges: KubernetesRanges, subnet: string): void {
  const { podRange, serviceRange } = ranges;
  if (overlap(podRange, serviceRange)) {
    rejectValue(
      "/kubernetes/serviceRange",
      `The service range ${serviceRange} overlaps the pod range ${podRange}`,
    );
  }
  // Addresses of Services never leave their node, so several clusters of Kubernetes can have the same.
  const isShared = tables.serviceRanges.holderOf(ipv4Prefix(serviceRange)) !== undefined;
  for (const key of ["podRange", "serviceRange"] as const) {
    const field = `/kubernetes/${key}`;
    if (key === "podRange" || !isShared) requireUnclaimed(tables, ranges[key], field);
    requireOutsidePool(tables, ranges[key], field);
    if (overlap(ranges[key], subnet)) {
      rejectValue(field, `${ranges[key]} overlaps the network's own subnet ${subnet}`);
    }
    requireNoHostsIn(tables, ranges[key], [], field);
    requireFreeOnHosts(tables, ranges[key], field);
  }
}

/** The prefixes that one command hands out. */
export class PodDraft {
  readonly #tables: Tables;
  readonly #routes = new Map<string, NetworkRoute>();
  /** The `nextPodPrefix` of networks after the command. */
  readonly #next = new Map<Id, number>();
  readonly #nodes = new Set<Id>();

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  /** Finds the prefix for a node's pods. @throws {Rejected} when it can have none on this network */
  take(network: Network, node: Node, field: string): void {
    if (network.kubernetes === undefined) {
      rejectValue(
        field,
        `${network.name} is not a pod network. On a manager, run \`agent network create NAME --kubernetes\``,
      );
    }
    const own = this.#tables.routes.ofNode(node.id).filter(({ isPods }) => isPods === true);
    const other = own.find((route) =>
      route.networkId !== network.id && endpointOfRoute(this.#tables, route) !== undefined
    );
    if (other !== undefined || this.#nodes.has(node.id)) {
      const name = this.#tables.networks.get(other?.networkId ?? "")?.name ?? "a different network";
      reject(
        "in-use",
        `${node.facts.hostname} has its pods on ${name}, and a node has one pod network`,
        {
          field,
        },
      );
    }
    this.#nodes.add(node.id);
    if (own.some(({ networkId }) => networkId === network.id)) return;
    const prefix = this.#freePrefix(network, network.kubernetes, field);
    this.#routes.set(prefix, {
      networkId: network.id,
      prefix,
      nodeId: node.id,
      via: null,
      isPods: true,
    });
  }

  commit(): void {
    for (const route of this.#routes.values()) this.#tables.putRoute(route);
    for (const [id, nextPodPrefix] of this.#next) {
      const network = present(this.#tables.networks.get(id), "The network of a route");
      this.#tables.putNetwork({ ...network, nextPodPrefix });
    }
  }

  #freePrefix(network: Network, { podRange }: KubernetesRanges, field: string): string {
    const { length, count } = podPrefixesOf(podRange);
    const lowest = ipv4Prefix(podRange).start;
    const first = this.#next.get(network.id) ?? network.nextPodPrefix ?? 0;
    for (let step = 0; step < count; step++) {
      const start = lowest + (first + step) % count * prefixSize(length);
      if (this.#tables.routes.beginsAt(network.id, start)) continue;
      const prefix = formatIpv4Prefix({ start, length });
      if (this.#routes.has(prefix)) continue;
      this.#next.set(network.id, (first + step + 1) % count);
      return prefix;
    }
    const idle = this.#tables.routes.ofNetwork(network.id)
      .filter((route) =>
        route.isPods === true && endpointOfRoute(this.#tables, route) === undefined
      )
      .flatMap(({ nodeId }) => this.#tables.nodes.get(nodeId) ?? []);
    const remedy = idle.length === 0
      ? "Remove a node that is gone, or make a network with a larger range"
      : `Those of ${
        hostnamesOf(idle)
      } are not in use: \`agent route rm ${network.name} PREFIX\` frees one`;
    reject(
      "subnet-exhausted",
      `All ${count} prefixes of the pod range ${podRange} of ${network.name} are taken. ${remedy}`,
      { field },
    );
  }
}
