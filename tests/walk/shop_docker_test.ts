// needs: root vxlan nft rules bridge-nf
import { shopDay } from "./shop_day.ts";
import { testWalks } from "./run.ts";

testWalks("the containers of a shop come back and are reached", {
  file: "shop_docker",
  story: shopDay,
  hosts: 3,
  runtimes: ["docker", "docker", "netns"],
  encrypts: false,
  seeds: "9",
  steps: 15,
});
