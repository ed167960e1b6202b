import { check } from "./checks.ts";
import { without } from "./model.ts";
import type { Story } from "./run.ts";
import { createNetwork, networkSteps } from "./steps/networks.ts";
import { boot, install, resume, setLine, shopOf, shopSteps } from "./steps/shop.ts";

/** host1 is the manager, behind a line. Whatever has run on the other hosts must come back, without spares. */
export const shopDay: Story = {
  managers: () => 1,
  async begin(walk) {
    const common = { isInternal: false, isEncrypted: walk.equipment.encrypts };
    await createNetwork(walk, { ...common, name: "shop", denies: false });
    await createNetwork(walk, { ...common, name: "cards", denies: true });
    const shop = shopOf(walk);
    // So each pair of hosts has traffic that no rule forbids.
    for (const host of shop) await install(walk, host, walk.model.networks.slice(0, 1));
    for (const host of [walk.pick(shop), walk.pick(shop)]) await install(walk, host);
    for (let left = 5; left > 0; left--) await walk.take({ addRule: networkSteps.addRule });
    await check(walk);
  },
  async round(walk) {
    for (let left = walk.pick([1, 2, 4]); left > 0; left--) {
      await walk.take(shopSteps, shopOf(walk));
    }
    await check(walk);
  },
  async end(walk) {
    await setLine(walk, "down");
    for (const host of without(shopOf(walk), ...walk.model.present)) await boot(walk, host);
    for (const stopped of walk.model.stopped) await resume(walk, stopped);
    await check(walk);
    await setLine(walk, "up");
    await check(walk);
  },
};
