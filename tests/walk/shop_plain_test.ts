// needs: root vxlan nft rules
import { shopDay } from "./shop_day.ts";
import { testWalks } from "./run.ts";

testWalks("whatever ran in a shop comes back and is reached", {
  file: "shop_plain",
  story: shopDay,
  hosts: 4,
  runtimes: ["netns", "exec"],
  encrypts: false,
  seeds: "7-8",
  steps: 20,
});
