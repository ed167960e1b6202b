// needs: root vxlan nft rules
import { clusterLife } from "./cluster_life.ts";
import { testWalks } from "./run.ts";

testWalks("plain networks follow the manual through commands and faults", {
  file: "cluster_plain",
  story: clusterLife,
  hosts: 4,
  runtimes: ["netns", "exec"],
  encrypts: false,
  seeds: "1-4",
  steps: 20,
});
