// needs: root vxlan nft rules by-name
import assert from "node:assert/strict";
import { MARK_TABLE } from "../../src/kernel/gateway/names.ts";
import { AGENT, type ClusterHost, withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { movedFrom } from "../pki/authority.ts";

async function restore(manager: ClusterHost, key: string): Promise<void> {
  await manager.killAgent();
  await manager.must("leave", "--force");
  await manager.sh(`AGENT_RECOVERY_KEY=${key.trim()} ${AGENT} init --restore /run/backup`);
}

/**
 * What the host, the network and the workload `web` have. Left out are link-local addresses, learned neighbours, and the
 * gateway's marks, which are routes in a table that no rule looks up.
 */
function kernelOf(host: ClusterHost): Promise<string> {
  return host.sh(`for enter in "" "ip netns exec agent-shop" "ip netns exec web"; do
      echo "== $enter"
      $enter ip -o link | grep -o '^[0-9]*: [^:]*\\|mtu [0-9]*' | paste - - | sed 's/^[0-9]*: //' | sort
      $enter ip -br address show scope global | grep / | sort
      for family in -4 -6; do
        $enter ip $family route show table all | grep -v 'table ${MARK_TABLE}\\|fe80:\\|ff00::/8 .* metric 256' | sort
      done
      $enter ip neighbour show nud permanent | sort
      $enter nft list tables | sort
    done
    ip netns exec agent-shop bridge fdb | grep '^00:00:00:00:00:00'; true`);
}

Deno.test("a restore leaves nothing of the undone state in a worker's kernel", () =>
  withCluster(3, async ({ hosts: [manager, worker, other] }) => {
    await manager.createNetwork("shop");
    await worker.must("netns", "add", "web", "shop", "--name", "web");
    await worker.must("host", "attach", "shop");
    await other.must("netns", "add", "db", "shop", "--name", "db");
    await waitFor("an answer", () => worker.sh("ip netns exec web ping -c 1 -W 1 db"));
    const key = await manager.must("backup", "/run/backup");
    const before = await kernelOf(worker);

    const update = "network update shop --ipv6 --multicast --mtu 1400 --default count";
    await manager.must(...update.split(" "));
    await manager.must("route", "add", "shop", "192.168.7.0/24", "--via", "db");
    await waitFor("the changes", async () => {
      const now = await kernelOf(worker);
      return [/eth0.* fd\w\w:/, /ff00::.* metric 255/, /192.168.7.0.* eth0/, /agent_rules/]
        .every((change) => change.test(now));
    });

    await restore(manager, key);
    await waitFor("the kernel of before", async () => {
      assert.equal(await kernelOf(worker), before);
      return true;
    });
    assert.deepEqual(await worker.plan(), []);
  }));

Deno.test("after a restore from before a root rotation, a worker's status says what to type", () =>
  withCluster(3, async ({ hosts: [manager, second, worker] }) => {
    const key = await manager.must("backup", "/run/backup");
    const restored = await movedFrom("", [manager, second, worker]);
    assert.match(await manager.must("node", "promote", second.name), /^Alive +yes$/m);
    await manager.must("ca", "rotate", "--wait");
    await movedFrom(restored, [manager, second, worker]);
    await waitFor(
      "both managers",
      () => worker.sh(`grep ${second.address} /var/lib/agent/node.json`),
    );
    await second.killAgent();
    await restore(manager, key);
    const [, address = ""] = await waitFor(
      "the advice",
      async () => /agent follow (\S+) --root PIN/.exec((await worker.agent("status")).stdout),
    );
    const [pin = ""] = /\b[a-z2-7]{52}\b/.exec(await manager.must("ca", "status")) ?? [];
    await worker.must("follow", address, "--root", pin);
    await worker.ready();
  }));
