// needs: root vxlan nft rules all-cpus
// uses: alertmanager-image
import assert from "node:assert/strict";
import { addressOf } from "../containers/docker_scene.ts";
import { ROOT } from "../lab/cluster/examples.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { importImage } from "./images.ts";
import { onEach, withScene, writeToProject } from "./scene.ts";

Deno.test("Alertmanager advertises Docker's bridge, unless it has the option from the manual", () =>
  withScene(2, async ({ hosts }) => {
    const page = Deno.readTextFileSync(`${ROOT}docs/attach/clustered.md`);
    const [, option] = /`(--cluster\.advertise-address[^`]+)`/.exec(page);
    await importImage(hosts, "alertmanager");
    writeToProject(hosts, "alerts.yml", "route: { receiver: none }\nreceivers: [{ name: none }]\n");
    await hosts[0].createNetwork("shop");
    await onEach(hosts, (host) => host.must("docker", "enable"));
    const start = (more) =>
      onEach(hosts, (host) =>
        host.sh(`docker rm -f alerts-${host.name}
          docker run -d --name alerts-${host.name} --network shop -v /opt/app:/app:ro alertmanager \
            sh -c 'exec prometheus-alertmanager --config.file=/app/alerts.yml --storage.path=/data \
              --cluster.peer=alerts-host1:9094 --cluster.peer=alerts-host2:9094 ${more}'`));
    /** The member's own name, and the addresses of all members by their names. */
    const clusterOf = async (host) => {
      const { cluster: { name, peers } } = JSON.parse(
        await host.sh(`pid=$(docker inspect -f '{{.State.Pid}}' alerts-${host.name})
          nsenter --target $pid --net curl -fsS http://127.0.0.1:9093/api/v2/status`),
      );
      return { name, addresses: new Map(peers.map((peer) => [peer.name, peer.address])) };
    };

    await start("");
    const { name, addresses } = await waitFor("Alertmanager", () => clusterOf(hosts[0]));
    assert.match(addresses.get(name), /^172\./);

    await start(option);
    const overlay = await onEach(hosts, (host) => addressOf(host, `alerts-${host.name}`));
    for (const host of hosts) {
      await waitFor(`the member on ${host.name} to know both overlay addresses`, async () => {
        const { addresses } = await clusterOf(host);
        assert.deepEqual(new Set(addresses.values()), new Set(overlay.map((ip) => `${ip}:9094`)));
        return true;
      });
    }
  }));
