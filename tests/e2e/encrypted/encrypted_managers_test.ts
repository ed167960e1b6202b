// needs: root netns vxlan esp nft main
import assert from "node:assert/strict";
import type { NetworkView } from "../../../src/protocol/schema/mod.ts";
import { leaderOf, voters } from "../../lab/cluster/managers.ts";
import { pause } from "../../lab/cluster/wait.ts";
import { EncryptedScene, sanitized } from "../../lab/esp/encrypted_scene.ts";
import { Flow } from "../../lab/traffic/flow.ts";

const KILLS = 2;
/** Maximum time from the request for a rotation until the leader is killed. A rotation takes about 300 ms. */
const WITHIN_MS = 200;

Deno.test(
  "leaders are killed during rotations: the next leader finishes them, and no packet is lost",
  sanitized,
  () =>
    EncryptedScene.run(3, async (scene) => {
      const { hosts } = scene;
      await voters(hosts, 3);
      const { workloads } = await scene.add("shop");
      using flow = await Flow.start(workloads);
      for (let kill = 0; kill < KILLS; kill++) {
        const leader = await leaderOf(hosts);
        const other = hosts.find((host) => host !== leader);
        assert(other !== undefined);
        // One request begins one epoch, even if the agent has to repeat the request.
        const rotated = other.socket.post<NetworkView>("/v1/networks/shop/rotate", {});
        await pause(Math.random() * WITHIN_MS);
        await leader.killAgent();
        const { encryption } = await rotated;
        assert.equal(encryption?.epochs[0]?.epoch, 2 + kill);
        await leader.restartAgent();
        await voters(hosts, 3);
        await scene.settled("shop");
        assert.deepEqual(await scene.epochs("shop"), [2 + kill]);
      }
      await flow.lostNothing();
    }, { managers: 3 }),
);
