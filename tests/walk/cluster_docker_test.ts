// needs: root vxlan nft rules bridge-nf
import { clusterLife } from "./cluster_life.ts";
import { testWalks } from "./run.ts";

testWalks("containers of Docker follow the manual through commands and faults", {
  file: "cluster_docker",
  story: clusterLife,
  hosts: 3,
  runtimes: ["docker", "docker", "netns"],
  encrypts: false,
  seeds: "5",
  steps: 15,
});
