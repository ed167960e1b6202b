// needs: root vxlan nft esp by-name
import assert from "node:assert/strict";
import { Capture, NEITHER_ESP_NOR_KEYS } from "../../lab/traffic/capture.ts";
import { BEYOND, carriesLarge, ip6Of, leadsIn, leadsOut, withScene } from "./gateway_scene.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

Deno.test(
  "IPv6 clients of an encrypted network pass between hosts only in ESP",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withScene(async (scene) => {
      const { entry, host, outside } = scene;
      await entry.must("network", "create", "vault", "--encrypted", "--ipv6");
      const filter = `host ${entry.address} and host ${host.address} and not tcp and not arp`;
      const wire = await Capture.start({ host: host.lab, device: "eth0", filter });
      const web = await leadsIn(scene, { network: "vault", first: 9000, isRelayed: false });
      await carriesLarge(outside, ip6Of(entry), 9001);
      await wire.end();
      assert.notDeepEqual(await wire.packets("esp"), []);
      assert.deepEqual(await wire.packets(NEITHER_ESP_NOR_KEYS), []);
      assert.equal(await wire.contains(" sees "), false);

      await leadsOut(scene, web);
      await web.detach();
      await waitFor(
        "the host to stop forwarding",
        async () => !/:1$/m.test(await host.sh("grep . /proc/sys/net/ipv6/conf/*/*forwarding")),
      );
      await host.sh(`ping -c1 ${BEYOND}`);
    }),
);
