// needs: root vxlan
import assert from "node:assert/strict";
import { STATE_DIR, withCluster } from "../lab/cluster/cluster.ts";

const LOG = `${STATE_DIR}/agent.log`;

Deno.test("an agent without systemd rotates its full log, and `agent leave` removes both files", () =>
  withCluster(1, async ({ manager }) => {
    await manager.sh(`truncate -s 8M ${LOG}`);
    for (let count = 0; count < 400; count++) {
      await manager.socket.patch(`/v1/nodes/${manager.name}`, { labels: { count: `${count}` } });
    }
    await manager.createNetwork("shop");
    assert.match(await manager.sh(`head -n 1 ${LOG}.old`), /The agent starts/);
    assert.match(await manager.sh(`cat ${LOG}`), /POST \/v1\/networks/);
    assert.equal(Number(await manager.sh(`cat ${LOG}.old ${LOG} | grep -ac PATCH`)), 400);
    // By this link, `agent install` knows an agent that it may restart.
    assert.equal((await manager.sh(`readlink /proc/${manager.agentPid()}/fd/2`)).trim(), LOG);
    await manager.must("leave", "--force");
    assert.doesNotMatch(await manager.sh(`ls ${STATE_DIR}`), /agent\.log/);
  }));
