// needs: root vxlan nft rules esp
import { shopDay } from "./shop_day.ts";
import { testWalks } from "./run.ts";

testWalks("a shop with encrypted networks comes back, and sends nothing in the clear", {
  file: "shop_encrypted",
  story: shopDay,
  hosts: 3,
  runtimes: ["netns", "exec"],
  encrypts: true,
  seeds: "10",
  steps: 8,
});
