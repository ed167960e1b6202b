// needs: root vxlan nft esp rules by-name
import assert from "node:assert/strict";
import { blocksOf, copyExample } from "../../lab/cluster/examples.ts";
import { MANAGER_NAME, withWorld } from "../../lab/sites/world.ts";

Deno.test("the example of a shop works as it stands, with the labels and the site of its token", () =>
  withWorld({ cloud: { nat: "one-to-one" }, shop: { nat: "masquerade" } }, async (world) => {
    const [cloud, shop] = world.hosts;
    const [found, serve, join] = blocksOf("examples/shop/README.md");
    await world.internet.setName(MANAGER_NAME, world.site("cloud").publicAddressOf());
    const [inCloud, inShop] = [await copyExample(cloud, "shop"), await copyExample(shop, "shop")];
    const token = (await cloud.sh(inCloud + found)).match(/AGTKN-\S+/g).at(-1);
    cloud.start(["sh", "-c", inCloud + serve], { output: "null" });
    assert.match(await shop.sh(`${inShop}TOKEN=${token}\n${join}`), /networks\.yaml/);
    const { site, labels, isSpoke } = await cloud.socket.get(`/v1/nodes/${shop.name}`);
    assert.deepEqual([site, labels, isSpoke], ["shop7", { fleet: "sales" }, true]);
  }));
