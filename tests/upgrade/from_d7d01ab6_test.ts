// needs: root netns vxlan esp nft rules
// uses: d7d01ab6
import { Level } from "../../src/protocol/mod.ts";
import { upgradeTwoSites } from "./two_sites.ts";

Deno.test(
  "a cluster of d7d01ab6 with a spoke is upgraded and goes back, and no packet is lost or bare",
  () => upgradeTwoSites("d7d01ab6", Level.applications, { far: "spoke" }),
);
