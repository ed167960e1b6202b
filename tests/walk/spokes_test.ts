// needs: root vxlan nft rules esp
import { clusterLife } from "./cluster_life.ts";
import { testWalks } from "./run.ts";

testWalks("spokes follow the manual through commands and faults", {
  file: "spokes",
  story: {
    ...clusterLife,
    managers: () => 1,
    spokes: (seed) => seed % 3 === 0 ? ["north", "north"] : ["north", "south"],
  },
  hosts: 4,
  runtimes: ["netns", "exec"],
  encrypts: true,
  seeds: "1",
  steps: 8,
});
