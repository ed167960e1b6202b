/**
 * Who publishes the metadata of containers, and who reads it. Health is not part of it: readers take that from `absent`.
 *
 * | on | the metadata |
 * |---|---|
 * | a new leader, or a snapshot | is in the log, so no reader sees an empty list |
 * | a restore or a recovery | is sent again by each host that finds a different digest; the command warns of earlier readers |
 * | the removal or replacement of a node | ends with the node's endpoints |
 * | a conversion to a spoke | is deleted, and the spoke stops reading |
 * | the removal of its network | ends with the endpoints, and prevents nothing |
 * | a container's stop | stays with the kept place, so that the container is listed as stopped, and after an offline start |
 * | an offline boot | comes from the reader's disk, which has each lost reader or prefix at once |
 * | a clock that jumps | is unaffected, because nothing expires |
 * | a fallback | stays until the container stops; the older host reads none, and `doctor` names it |
 *
 * @module
 */
import { type Id, isSameJson, namePieces, type Piece } from "../../../base/mod.ts";
import type { ContainerMetadata, Endpoint, Network, Node } from "../../../model/mod.ts";
import {
  Level,
  MAX_METADATA_BYTES,
  metadataBytes,
  withSharedLabels,
} from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { isAllowed } from "../networks/allowed.ts";
import type { Tables } from "../tables.ts";

export const publishContainers: Decide<"containers.publish"> = (tables, body) => {
  const changes = body.containers.flatMap(({ id, metadata }) => {
    const endpoint = tables.endpoints.get(id);
    const prefixes = tables.networks.get(endpoint?.networkId ?? "")?.shareLabels;
    if (endpoint?.nodeId !== body.nodeId || endpoint.spoke !== undefined || !prefixes) return [];
    // The host may not know yet that a prefix was removed.
    const shared = metadata === null ? undefined : withSharedLabels(metadata, prefixes);
    return isSameJson(shared, tables.listings.get(id)?.metadata) ? [] : [{ endpoint, shared }];
  });
  if (changes.length === 0) return { value: { overQuota: [] } };
  return {
    commit: () => {
      // Metadata that no longer fits is omitted whole: its earlier labels may lack a restriction.
      for (const { endpoint } of changes) tables.listings.delete(endpoint.id);
      const overQuota: Id[] = [];
      for (const { endpoint, shared } of changes) {
        if (shared === undefined) continue;
        if (fitsQuota(tables, endpoint, shared)) tables.listings.set(endpoint, shared);
        else overQuota.push(endpoint.id);
      }
      const networkIds = new Set(changes.map(({ endpoint }) => endpoint.networkId));
      const readers = [...networkIds].flatMap((id) => readersOf(tables, id));
      return { value: { overQuota }, touched: { nodes: new Set([body.nodeId, ...readers]) } };
    },
  };
};

/** Removes the labels that a network no longer shares, so that no later snapshot or backup has them. */
export function dropUnsharedLabels(tables: Tables, before: Network, after: Network): void {
  const { shareLabels } = after;
  if (isSameJson(shareLabels, before.shareLabels)) return;
  for (const stored of tables.listings.on(after.id)) {
    if (shareLabels === undefined) tables.listings.delete(stored.id);
    else tables.listings.set(stored, withSharedLabels(stored.metadata, shareLabels));
  }
}

/** The fields of a node's projection that concern listings, and their pieces. @param networkIds the networks that it gets */
export function projectListings(
  tables: Tables,
  node: Node,
  networkIds: readonly Id[],
): { readonly fields: object; readonly pieces: readonly Piece[] } {
  const { listings } = tables;
  const sharing = takesPart(node) ? networkIds.filter((id) => listings.networkIds.has(id)) : [];
  const read = sharing.filter((id) => isReader(tables.networks.get(id), node))
    .map((id) => listings.projectListing(id));
  const published = sharing.flatMap((id) => listings.projectPublished(id, node.id) ?? []);
  return {
    fields: {
      ...(read.length > 0 && { listings: namePieces(read) }),
      ...(published.length > 0 && { publishedContainers: namePieces(published) }),
    },
    pieces: [...read, ...published],
  };
}

/** Whether all readers of a network ignore metadata that describes a different container than the one on its endpoint. */
export function readersCheckIdentity(tables: Tables, networkId: Id): boolean {
  return readersOf(tables, networkId).every((id) =>
    (tables.nodes.get(id)?.facts.featureLevel ?? 0) >= Level.workloads
  );
}

/** The hosts on a network that get its listing. */
function readersOf(tables: Tables, networkId: Id): readonly Id[] {
  const network = tables.networks.get(networkId);
  return [...tables.networkIndex(networkId).nodes.keys()].filter((id) => {
    const node = tables.nodes.get(id);
    return node !== undefined && takesPart(node) && isReader(network, node);
  });
}

/** An older host would store a listing without using it. */
function takesPart({ isSpoke, facts }: Node): boolean {
  return isSpoke !== true && facts.featureLevel >= Level.applications;
}

/** Like `allowedNodes`, this ignores the labels that a node gave itself. */
function isReader(network: Network | undefined, node: Node): boolean {
  if (network?.shareLabels === undefined) return false;
  if (network.labelReaders === undefined) return true;
  const labels = Object.fromEntries(network.labelReaders.map((pair) => {
    const at = pair.indexOf("=");
    return [pair.slice(0, at), pair.slice(at + 1)];
  }));
  return isAllowed({ ids: [], labels }, node);
}

function fitsQuota(tables: Tables, endpoint: Endpoint, metadata: ContainerMetadata): boolean {
  const [used, bytes] = [tables.listings.bytesOf(endpoint), metadataBytes(metadata)];
  return used.host + bytes <= MAX_METADATA_BYTES.host &&
    used.network + bytes <= MAX_METADATA_BYTES.network;
}
