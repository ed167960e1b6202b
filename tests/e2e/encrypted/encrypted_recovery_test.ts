// needs: root netns vxlan esp nft by-name
import assert from "node:assert/strict";
import type { NetworkView } from "../../../src/protocol/schema/mod.ts";
import { voters } from "../../lab/cluster/managers.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { at, EncryptedScene, pairs, sanitized } from "../../lab/esp/encrypted_scene.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

Deno.test(
  "encrypted networks of a recovered cluster get new keys, which lost managers do not have",
  sanitized,
  () =>
    // One of two managers is lost, and with it the quorum.
    EncryptedScene.run(3, async (scene) => {
      const { hosts } = scene;
      const [lost, left, worker] = [at(hosts, 0), at(hosts, 1), at(hosts, 2)];
      await voters([lost, left], 2);
      const { encryption, workloads } = await scene.add("shop");
      const [gone, ...others] = workloads;
      assert(gone !== undefined);
      const epochsNow = async () => {
        const { encryption } = await left.socket.get<NetworkView>("/v1/networks/shop");
        return encryption?.epochs.map(({ epoch }) => epoch);
      };

      // Its kernel still has SAs with the others, made with their earlier boot keys.
      await lost.killAgent();
      await left.killAgent("TERM");
      const said = await left.must("init", "--recover");
      assert.match(said, /Discarded: 1 manager \(host1\) with 1 endpoint/);
      assert.match(said, /Keys will be rotated for 1 encrypted network/);
      await Promise.all([left, worker].map((host) => host.ready()));
      for (const [near, far] of pairs(others)) {
        using udp = new UdpPair(near, far);
        await udp.getsThrough();
      }
      assert.deepEqual(await epochsNow(), [(encryption.epochs[0]?.epoch ?? 0) + 1]);
      for (const host of [left, worker]) await scene.repaired(host);
      for (const [near, far] of [[at(others, 0), gone], [gone, at(others, 0)]] as const) {
        using udp = new UdpPair(near, far);
        assert.equal(udp.send(20), 0, "no packet passes between the lost host and the others");
      }

      // It comes back with its old disk, learns that it is not a member, and removes its networks.
      const old = lost.startAgent();
      await waitFor("the old manager to learn that it was removed", () => {
        return /This node was removed from the cluster/.test(lost.log(100));
      });
      await old.status;
      for (const [near, far] of pairs(others)) {
        using udp = new UdpPair(near, far);
        await udp.getsThrough();
      }
    }, { managers: 2 }),
);
