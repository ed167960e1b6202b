// needs: root vxlan nft rules esp
import { clusterLife } from "./cluster_life.ts";
import { testWalks } from "./run.ts";

testWalks("encrypted networks follow the manual, and send nothing in the clear", {
  file: "cluster_encrypted",
  story: clusterLife,
  hosts: 3,
  runtimes: ["netns", "exec"],
  encrypts: true,
  seeds: "6",
  steps: 8,
});
