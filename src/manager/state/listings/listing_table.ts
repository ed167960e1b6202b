import { type Id, makePiece, namePieces, type Piece } from "../../../base/mod.ts";
import type {
  ContainerMetadata,
  Endpoint,
  ProjectedContainer,
  PublishedContainer,
} from "../../../model/mod.ts";
import { byId, metadataBytes, metadataDigest, routingDigest } from "../../../protocol/mod.ts";
import { ListingPieces } from "./listing_pieces.ts";

type Owner = Pick<Endpoint, "id" | "networkId" | "nodeId">;

const routingDigests = new WeakMap<ContainerMetadata, string>();

/** The metadata of one endpoint. */
export interface StoredContainer extends Owner {
  readonly metadata: ContainerMetadata;
  readonly bytes: number;
  readonly digest: string;
}

/** The containers of one host on one network. */
interface HostShare {
  readonly containers: Map<Id, StoredContainer>;
  bytes: number;
  /** Their digests. Null when they have changed since it was made. */
  published: Piece | null;
}

/** The containers of one network. */
interface NetworkShare {
  readonly hosts: Map<Id, HostShare>;
  bytes: number;
  /** Its pieces are made when a reader needs them, so only a leader has any. */
  readonly list: ListingPieces<StoredContainer>;
  /** The whole listing. Null when it has changed since it was made. */
  projected: Piece | null;
}

/**
 * The metadata of containers, by endpoint. It is no field of an endpoint, because those are copied into answers, events and
 * the projections of all members.
 */
export class ListingTable {
  /** The networks that share labels. */
  readonly networkIds: Set<Id> = new Set();
  readonly #byEndpoint = new Map<Id, StoredContainer>();
  readonly #byNetwork = new Map<Id, NetworkShare>();
  readonly #hostnameOf: (nodeId: Id) => string;

  constructor(hostnameOf: (nodeId: Id) => string) {
    this.#hostnameOf = hostnameOf;
  }

  get(endpointId: Id): StoredContainer | undefined {
    return this.#byEndpoint.get(endpointId);
  }

  /** Oldest first, as a list that does not change with the table. */
  all(): readonly StoredContainer[] {
    return [...this.#byEndpoint.values()];
  }

  /** The containers of one network, ordered by id. */
  on(networkId: Id): readonly StoredContainer[] {
    const hosts = this.#byNetwork.get(networkId)?.hosts.values() ?? [];
    return [...hosts].flatMap(({ containers }) => [...containers.values()]).sort(byId);
  }

  /** The size of a network's metadata, and of one host's part of it. */
  bytesOf({ networkId, nodeId }: Omit<Owner, "id">): { network: number; host: number } {
    const share = this.#byNetwork.get(networkId);
    return { network: share?.bytes ?? 0, host: share?.hosts.get(nodeId)?.bytes ?? 0 };
  }

  set({ id, networkId, nodeId }: Owner, metadata: ContainerMetadata): void {
    const [bytes, digest] = [metadataBytes(metadata), metadataDigest(metadata)];
    this.put({ id, networkId, nodeId, metadata, bytes, digest });
  }

  /** Puts back what {@linkcode ListingTable.get} has returned. */
  put(container: StoredContainer): void {
    this.delete(container.id);
    this.#byEndpoint.set(container.id, container);
    this.#change(container, container.bytes).containers.set(container.id, container);
    this.#shareOf(container.networkId).list.set(container);
  }

  delete(endpointId: Id): void {
    const container = this.#byEndpoint.get(endpointId);
    if (container === undefined) return;
    this.#byEndpoint.delete(endpointId);
    const { containers } = this.#change(container, -container.bytes);
    const { hosts, list } = this.#shareOf(container.networkId);
    containers.delete(endpointId);
    list.delete(endpointId);
    if (containers.size === 0) hosts.delete(container.nodeId);
  }

  /** The network has no endpoints any more. */
  forgetNetwork(networkId: Id): void {
    this.networkIds.delete(networkId);
    this.#byNetwork.delete(networkId);
  }

  /** A node has a new name, which its containers show. */
  touchNode(nodeId: Id): void {
    for (const share of this.#byNetwork.values()) {
      for (const one of share.hosts.get(nodeId)?.containers.values() ?? []) share.list.set(one);
      share.projected = null;
    }
  }

  /** A list with the network's listing alone. All readers share it. */
  projectListing(networkId: Id): Piece {
    const share = this.#shareOf(networkId);
    if (share.projected !== null) return share.projected;
    const pieces = share.list.pieces(({ id, nodeId, metadata }): ProjectedContainer => (
      { id, nodeId, hostname: this.#hostnameOf(nodeId), metadata }
    ));
    return share.projected = makePiece([{ networkId, containers: namePieces(pieces) }], pieces);
  }

  /** The `PublishedContainer`s of a host on a network; undefined: it has none. */
  projectPublished(networkId: Id, nodeId: Id): Piece | undefined {
    const host = this.#byNetwork.get(networkId)?.hosts.get(nodeId);
    if (host === undefined) return undefined;
    return host.published ??= makePiece(
      [...host.containers.values()].sort(byId)
        .map(({ id, digest, metadata }): PublishedContainer => (
          {
            id,
            digest,
            networkId,
            containerId: metadata.containerId,
            routingDigest: routingDigests.getOrInsertComputed(metadata, routingDigest),
          }
        )),
    );
  }

  #shareOf(networkId: Id): NetworkShare {
    return this.#byNetwork.getOrInsertComputed(
      networkId,
      () => ({ hosts: new Map(), bytes: 0, list: new ListingPieces(), projected: null }),
    );
  }

  #change({ networkId, nodeId }: Owner, addedBytes: number): HostShare {
    const share = this.#shareOf(networkId);
    const host = share.hosts.getOrInsertComputed(
      nodeId,
      () => ({ containers: new Map(), bytes: 0, published: null }),
    );
    share.bytes += addedBytes;
    host.bytes += addedBytes;
    share.projected = host.published = null;
    return host;
  }
}
