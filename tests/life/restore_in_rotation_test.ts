// needs: root netns vxlan by-name
import assert from "node:assert/strict";
import { AGENT, withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("a host that is off holds a CA rotation up, and the others still follow a restored manager", () =>
  withCluster(3, async ({ hosts: [manager, open, closed] }) => {
    await closed.killAgent();
    await manager.must("ca", "rotate");
    await waitFor(
      "the others to have the new root",
      async () => (await manager.socket.get("/v1/ca/status")).pending.length === 1,
    );
    assert.match(await open.sh("cat /var/lib/agent/node.json"), /"isRootExposed": true/);
    const { recoveryKey } = JSON.parse(await manager.must("backup", "/run/nightly", "--json"));
    await manager.killAgent();
    await manager.must("leave", "--force");
    await manager.sh(`AGENT_RECOVERY_KEY=${recoveryKey} ${AGENT} init --restore /run/nightly`);
    const isBack = ({ name }) =>
      waitFor(
        `${name} to be back`,
        async () => (await manager.socket.get(`/v1/nodes/${name}`)).alive,
      );
    await isBack(open);
    closed.startAgent();
    await isBack(closed);
  }));
