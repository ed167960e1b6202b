import { jsonDigest } from "../../../base/mod.ts";
import type { Network, Node } from "../../../model/mod.ts";
import { joinableDigest, joinableOf } from "../../../protocol/mod.ts";
import { type ClusterState, isAllowed } from "../../state/mod.ts";

/** The digests of the lists of networks that nodes may join. A host asks for its list only when the digest is new. */
export class NetworkLists {
  readonly #state: () => Pick<ClusterState, "networks" | "revision">;
  #revision = -1;
  #networks: readonly Network[] = [];
  /** The networks that not all nodes may join. */
  #restricted: readonly Network[] = [];
  /** By the restricted networks in the list: most nodes have the same. */
  readonly #digests = new Map<string, string>();
  #ofNode = new WeakMap<Node, string>();

  constructor(state: () => Pick<ClusterState, "networks" | "revision">) {
    this.#state = state;
  }

  digestFor(node: Node): string {
    this.#update();
    const known = this.#ofNode.get(node);
    if (known !== undefined) return known;
    const allows = ({ allowedNodes }: Network) => isAllowed(allowedNodes, node);
    const key = [node.isSpoke, ...this.#restricted.filter(allows).map(({ id }) => id)].join();
    const digest = this.#digests.get(key) ??
      joinableDigest(this.#networks.filter(allows).map(joinableOf));
    this.#digests.set(key, digest);
    this.#ofNode.set(node, digest);
    return digest;
  }

  #update(): void {
    const { revision, networks } = this.#state();
    if (revision === this.#revision) return;
    this.#revision = revision;
    const before = this.#networks;
    this.#networks = [...networks.values()];
    const isSame = before.length === networks.size &&
      this.#networks.every((network, at) => isListedAlike(network, before[at]));
    if (isSame) return;
    this.#restricted = this.#networks.filter(({ allowedNodes }) => allowedNodes !== "any");
    this.#digests.clear();
    this.#ofNode = new WeakMap();
  }
}

/** An encrypted network is a new object after each change of its keys. */
function isListedAlike(one: Network, other: Network | undefined): boolean {
  if (one === other) return true;
  return one.allowedNodes === other?.allowedNodes &&
    jsonDigest({ ...joinableOf(one) }) === jsonDigest({ ...joinableOf(other) });
}
