import { jsonDigest } from "../../../base/mod.ts";
import type { JoinableNetwork, Network, NetworksHeader, Node } from "../../../model/mod.ts";
import { joinableDigest, joinableOf } from "../../../protocol/mod.ts";
import { type ClusterState, isAllowed } from "../../state/mod.ts";

/** Maximum number of networks in one frame. After a larger change, hosts ask for their lists. */
const MAX_CHANGES = 256;

/** The networks that some nodes may join. They all share one object. */
export class NetworkList {
  readonly digest: string;
  readonly #networks: readonly JoinableNetwork[];
  /** By the digest of the earlier list. */
  readonly #changes = new Map<string, NetworksHeader>();

  constructor(networks: readonly JoinableNetwork[]) {
    this.#networks = networks;
    this.digest = joinableDigest(networks);
  }

  /** What turns an earlier list into this one. It is computed once for all nodes. */
  changesSince(earlier: NetworkList): NetworksHeader {
    const changes = this.#changes.get(earlier.digest) ?? this.#compare(earlier);
    this.#changes.set(earlier.digest, changes);
    return changes;
  }

  #compare(earlier: NetworkList): NetworksHeader {
    const before = new Map(earlier.#networks.map((one) => [one.id, JSON.stringify(one)]));
    const changed = this.#networks.filter((one) => before.get(one.id) !== JSON.stringify(one));
    for (const { id } of this.#networks) before.delete(id);
    const { digest } = this;
    if (changed.length + before.size > MAX_CHANGES) return { digest, changed: [], removed: [] };
    return { digest, since: earlier.digest, changed, removed: [...before.keys()] };
  }
}

/** The lists of networks that nodes may join. A host gets their changes on its stream, and asks only for a list that it has missed. */
export class NetworkLists {
  readonly #state: () => Pick<ClusterState, "networks" | "revision">;
  #revision = -1;
  #generation = 0;
  #networks: readonly Network[] = [];
  /** The networks that not all nodes may join. */
  #restricted: readonly Network[] = [];
  /** By the restricted networks in the list: most nodes have the same. */
  readonly #lists = new Map<string, NetworkList>();
  #ofNode = new WeakMap<Node, NetworkList>();

  constructor(state: () => Pick<ClusterState, "networks" | "revision">) {
    this.#state = state;
  }

  /** Rises with each change of a network that may change a list. */
  get generation(): number {
    this.#update();
    return this.#generation;
  }

  listFor(node: Node): NetworkList {
    this.#update();
    const known = this.#ofNode.get(node);
    if (known !== undefined) return known;
    const allows = ({ allowedNodes }: Network) => isAllowed(allowedNodes, node);
    const key = [node.isSpoke, ...this.#restricted.filter(allows).map(({ id }) => id)].join();
    const list = this.#lists.get(key) ??
      new NetworkList(this.#networks.filter(allows).map(joinableOf));
    this.#lists.set(key, list);
    this.#ofNode.set(node, list);
    return list;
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
    this.#generation++;
    this.#restricted = this.#networks.filter(({ allowedNodes }) => allowedNodes !== "any");
    this.#lists.clear();
    this.#ofNode = new WeakMap();
  }
}

/** An encrypted network is a new object after each change of its keys. */
function isListedAlike(one: Network, other: Network | undefined): boolean {
  if (one === other) return true;
  return one.allowedNodes === other?.allowedNodes &&
    jsonDigest({ ...joinableOf(one) }) === jsonDigest({ ...joinableOf(other) });
}
