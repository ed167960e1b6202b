// needs: root netns vxlan
import assert from "node:assert/strict";
import type { NodeView } from "../../src/protocol/schema/mod.ts";
import { type ClusterHost, STATE_DIR, withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

async function codesOf(manager: ClusterHost, { name }: ClusterHost): Promise<string> {
  const { hostFaults = [] } = await manager.socket.get<NodeView>(`/v1/nodes/${name}`);
  return hostFaults.map(({ code, subject }) => `${code} ${subject}`).sort().join(", ");
}

Deno.test("`agent doctor` on a manager names all faults of two other hosts", () =>
  withCluster(3, async (cluster) => {
    const [manager, two, three] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    for (const network of ["red", "blue"]) {
      await manager.createNetwork(network);
      await two.addWorkload(`in-${network}`, [network]);
    }
    const sandboxes = (await two.sh("ip netns list")).match(/^(?!in-)\S+(red|blue)\b/gm) ?? [];
    assert.equal(sandboxes.length, 2);

    // A different program takes the names of both sandboxes. A stopped agent cannot repair them in between.
    await two.killAgent();
    for (const name of sandboxes) {
      await two.sh(`ip netns delete ${name}; ip netns add ${name}`);
      await two.sh(`ip -n ${name} link set lo alias theirs`);
    }
    two.startAgent();
    await three.sh(`mount -o remount,size=8m ${STATE_DIR}`);
    await three.agent("docker", "enable");
    await waitFor(
      "the leader to know all four",
      async () =>
        await codesOf(manager, two) === "network-incomplete blue, network-incomplete red" &&
        await codesOf(manager, three) === "docker null, state-directory-full null",
    );

    const { status, stdout } = await manager.agent("doctor");
    assert.equal(status, 5);
    assert.match(
      stdout,
      /^✗ kernel +The network red is incomplete on host2: .*does not belong to the agent/m,
    );
    assert.match(
      stdout,
      /^✗ kernel +The network blue is incomplete on host2: .*does not belong to the agent/m,
    );
    assert.match(stdout, /^! disk +host3 has only .* → ssh -t host3 df -h \/var\/lib\/agent$/m);
    assert.match(stdout, /^! workloads +Docker integration has a problem on host3: /m);
    assert.match(stdout, /^4 problems need attention\.$/m);
    assert.match(
      await manager.must("metrics"),
      /^agent_notices\{subject="kernel",tone="bad"\} 2$/m,
    );
    assert.match(await manager.must("node", "inspect", "host2"), /network red is incomplete/);
    const { lastError } = await manager.socket.get<NodeView>("/v1/nodes/host2");
    assert.match(lastError ?? "", /^Cannot set up network (red|blue)/);
    assert.match((await two.agent("doctor")).stdout, /^2 problems need attention\.$/m);

    for (const name of sandboxes) await two.sh(`ip netns delete ${name}`);
    await three.sh(`mount -o remount,size=1g ${STATE_DIR}`);
    await three.agent("docker", "disable");
    await waitFor(
      "all to be well",
      async () => /All is well/.test((await manager.agent("doctor")).stdout),
    );
  }));
