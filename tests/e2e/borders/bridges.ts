import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { runContainer } from "./containers.ts";
import { partyOf, type Scene, UDP } from "./scene.ts";

/** A container is on `shop`, which denies, and on two bridges of Docker. */
export async function holdsOnBridges(scene: Scene): Promise<void> {
  const { host, world } = scene;
  await scene.change("rule add shop --from both --to outside:203.0.113.60 --port 443/udp");
  await host.sh(`docker network create --subnet 172.30.0.0/24 app
    docker network create --subnet 172.31.0.0/24 --internal back`);
  const db = await runContainer(scene, "docker", "db", "--network app --ip 172.30.0.9");
  const capture = await scene.capture();
  await host.sh(`set -e
    docker create --stop-signal KILL --name both --network app --ip 172.30.0.8 -p 8088:80 busybox \
      sh -c 'ping -c1 -W1 203.0.113.61; exec sleep 3600'
    for network in back shop; do docker network connect $network both; done
    docker start both; ip netns attach both $(docker inspect -f '{{.State.Pid}}' both)`);
  const both = { name: "both", netns: host.lab.path("/run/netns/both"), server: "127.0.0.11" };
  const expect = async ({ isGuarded }: { readonly isGuarded: boolean }): Promise<void> => {
    using talks = new Talks();
    const forbidden = [
      talks.open(both, world, "203.0.113.61", 443, UDP),
      talks.open(both, partyOf(host), "172.31.0.1", 3128, UDP),
      talks.open(world, both, host.address, 8088, { server: { ip: "0.0.0.0", port: 80 } }),
    ];
    const always = [
      talks.open(both, db, "172.30.0.9", 5432),
      talks.open(db, both, "172.30.0.8", 7),
      talks.open(db, world, "203.0.113.62", 443, UDP),
      talks.open(both, world, "203.0.113.60", 443, UDP),
    ];
    await talks.expect(
      isGuarded ? { pass: always, stop: forbidden } : { pass: [...always, ...forbidden] },
    );
    assert.match(await scene.dig(both, "db"), /\sA\s+172.30.0.9/);
  };
  await expect({ isGuarded: true });

  await host.killAgent();
  await host.sh("nft 'delete table inet agent_border; delete table bridge agent_border'");
  {
    using talks = new Talks();
    await talks.expect({
      pass: [talks.open(db, world, "203.0.113.62", 443, UDP)],
      stop: [talks.open(both, world, "203.0.113.61", 443, UDP)],
    });
  }
  await host.restartAgent();
  await scene.settled();
  await expect({ isGuarded: true });
  assert.deepEqual(await scene.arrived(capture, "host 203.0.113.61"), []);

  await host.sh("docker network disconnect shop both");
  await waitFor(
    "its resolver",
    async () => !/border/.test(await host.sh("ip netns exec both nft list tables")),
  );
  await expect({ isGuarded: false });
  await host.sh(
    "docker rm -f both db; for name in both db; do ip netns delete $name; done; docker network rm app back",
  );
}
