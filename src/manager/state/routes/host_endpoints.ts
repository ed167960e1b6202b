import type { Network, NewEndpoint, Node } from "../../../model/mod.ts";
import { HOST_INTERFACE, requireLevel } from "../levels.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { PodDraft } from "./pods.ts";

/** The hosts' own interfaces that one command makes or changes. */
export class HostDraft {
  readonly #tables: Tables;
  readonly #pods: PodDraft;
  /** Network and node of each. */
  readonly #taken = new Set<string>();

  constructor(tables: Tables) {
    this.#tables = tables;
    this.#pods = new PodDraft(tables);
  }

  /** Checks any endpoint. @param field points to it in the command @throws {Rejected} */
  take(
    { id, isHost = false, hasPods = false, ports = [] }: Omit<NewEndpoint, "name">,
    network: Network,
    node: Node,
    field: string,
  ): void {
    if (hasPods && !isHost) {
      rejectValue(`${field}/hasPods`, "Only a host's interface can have pods");
    }
    if (!isHost) return;
    requireLevel(this.#tables, HOST_INTERFACE, node, `${field}/isHost`);
    if (ports.length > 0) {
      rejectValue(`${field}/ports`, "A host's interface has no published ports");
    }
    const holder = this.#tables.networkIndex(network.id).hosts.get(node.id);
    if ((holder !== undefined && holder.id !== id) || this.#taken.has(network.id + node.id)) {
      reject("in-use", `${node.facts.hostname} already has an interface on ${network.name}`, {
        field: `${field}/isHost`,
        ...(holder !== undefined && { details: { endpoint: holder.id } }),
      });
    }
    this.#taken.add(network.id + node.id);
    if (hasPods) this.#pods.take(network, node, `${field}/hasPods`);
  }

  commit(): void {
    this.#pods.commit();
  }
}
