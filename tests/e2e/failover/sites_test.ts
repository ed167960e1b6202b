// needs: root netns vxlan esp nft by-name
import { withWorldCluster } from "../../lab/sites/world.ts";
import { failoverScene } from "./scene.ts";

Deno.test("on an encrypted network, a far client follows a shop's standby router", () =>
  withWorldCluster(
    { cloud: { nat: "one-to-one" }, shop: { nat: "masquerade", hosts: 2 } },
    async (world) => {
      const [cloud, first, second] = [world.manager, world.host("shop1"), world.host("shop2")];
      await using wire = await world.watch();
      await cloud.createNetwork("shop", { encrypted: true });
      const scene = await failoverScene(world.lab, cloud, [first, second], cloud);
      await scene.goesVia(first);
      await first.killAgent();
      await scene.echoes(30, "vxlan1");
      await scene.assertVia(first);
      await first.lab.stop();
      await scene.goesVia(second);
      await scene.resolvesTo(second);
      await wire.assertSealed({ atLeast: 10 });
    },
  ));
