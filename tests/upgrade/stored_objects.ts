/** What the API of a release says of a cluster, to be compared with what a later one says. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";

type Item = Readonly<Record<string, unknown>>;

/** The objects of a cluster, with those of their fields that only a request changes. */
export type StoredObjects = Readonly<Record<keyof typeof FIELDS, readonly Item[]>>;

const FIELDS = {
  networks: "id name vni subnet labels allowedNodes encrypted createdAt revision",
  // An endpoint gets a new revision when its host adds the workload ID after an upgrade.
  endpoints: "id networkId nodeId name ip mac createdAt",
  nodes: "id hostname role labels controlAddress vtepAddress joinedAt",
  tokens: "id role usesLeft createdAt expiresAt revision",
};

/** Asks a manager. */
export async function storedObjects(host: ClusterHost): Promise<StoredObjects> {
  const list = async (kind: keyof typeof FIELDS, path = `/v1/${kind}`): Promise<Item[]> => {
    const { items } = await host.socket.get<{ items: Item[] }>(`${path}?limit=1000`);
    return items.map((item) =>
      Object.fromEntries(
        FIELDS[kind].split(" ").map((field) => {
          assert.ok(field in item, `${field} is in ${JSON.stringify(item)}`);
          return [field, item[field]];
        }),
      )
    );
  };
  const networks = await list("networks");
  const endpoints = await Promise.all(
    networks.map(({ id }) => list("endpoints", `/v1/networks/${id}/endpoints`)),
  );
  const [nodes, tokens] = await Promise.all([list("nodes"), list("tokens")]);
  return { networks, endpoints: endpoints.flat(), nodes, tokens };
}
