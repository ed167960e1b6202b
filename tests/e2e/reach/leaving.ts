import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

/**
 * Has a host join a cluster with a port of every host, and go again in every way. Such a host has a gateway without
 * having a workload, and the gateway's tunnel holds the UDP port that the next join needs.
 */
export async function leavesNothing(manager: ClusterHost, host: ClusterHost): Promise<void> {
  const kernel = () =>
    host.sh("ls /sys/class/net; ip netns; nft list ruleset; sysctl net.ipv4.conf.eth0.forwarding");
  const before = await kernel();
  const { token } = await manager.createToken({ uses: 5 });
  const join = async () => {
    await host.must("join", manager.address, "--token", token);
    await waitFor("the tunnel", () => host.sh("ip -n agent_gateway link show agent_tunnel"));
  };
  const remove = () => manager.must("node", "rm", host.name);
  // What `agent leave` of an earlier release could leave behind.
  const keepOnlyKernel = async () => {
    await host.killAgent();
    await host.sh("cd /var/lib/agent && rm -rf node.json tls attachments.db* /run/agent/*");
    await remove();
  };

  await join();
  await host.killAgent();
  await host.must("leave", "--force");
  assert.equal(await kernel(), before, "after leave --force");
  await remove();

  await join();
  await remove();
  await waitFor("a removed node to clean up", async () => await kernel() === before);
  await host.must("leave", "--force");

  await join();
  const mistyped = await host.agent("leave", "--force", "--state-dir=/run/x", "--run-dir=/run/x");
  assert.match(mistyped.stderr, /not a member/, "the gateway of a running agent is not left over");
  await keepOnlyKernel();
  await join();
  await host.must("leave");
  assert.equal(await kernel(), before, "after leave");

  await join();
  await keepOnlyKernel();
  await host.must("leave", "--force");
  assert.equal(await kernel(), before, "after leave --force of a host that is no member");
}
