// needs: root vxlan nft rules
import { testWalks } from "./run.ts";
import { plantedFaults } from "./trace/story.ts";

testWalks("a trace agrees with a real client, and names the place of a planted fault", {
  file: "trace_test",
  story: plantedFaults,
  hosts: 3,
  runtimes: ["netns"],
  encrypts: false,
  seeds: "1-4",
  steps: 50,
});
