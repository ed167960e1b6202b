// needs: root netns vxlan esp nft rules by-name
// uses: 648144cf
import { Level } from "../../src/protocol/mod.ts";
import { upgradeTwoSites } from "./two_sites.ts";

Deno.test(
  "a cluster of 648144cf with two sites is upgraded and goes back, and no packet is lost or bare",
  () => upgradeTwoSites("648144cf", Level.edge),
);
