import assert from "node:assert/strict";
import type { Attachment } from "../../src/model/mod.ts";
import type { EndpointView, NetworkView, Page } from "../../src/protocol/schema/mod.ts";
import type { Cluster, ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

/** All attachments of a host. */
export async function attachmentsOf(host: ClusterHost): Promise<readonly Attachment[]> {
  return (await host.socket.get<Page<Attachment>>("/v1/attachments")).items;
}

/** Waits until a host has no attachment, no endpoint in the cluster, and no link to a workload. */
export async function nothingLeft({ manager }: Cluster, host: ClusterHost): Promise<void> {
  const { nodeId } = await host.ready();
  await waitFor(`nothing to be left on ${host.name}`, async () => {
    assert.deepEqual(await attachmentsOf(host), []);
    for (const { id } of await manager.list<NetworkView>("networks")) {
      const { items } = await manager.socket.get<Page<EndpointView>>(
        `/v1/networks/${id}/endpoints`,
      );
      assert.deepEqual(items.filter((endpoint) => endpoint.nodeId === nodeId), []);
    }
    const links = await host.sh(`for name in $(ls /run/netns | grep ^agent); do
      ip -n $name -brief link show type veth; done | grep -v ^uplink0 || true`);
    assert.equal(links, "");
    return true;
  }, 20_000);
}
