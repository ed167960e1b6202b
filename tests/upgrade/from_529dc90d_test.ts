// needs: root netns vxlan esp nft rules by-name
// uses: 529dc90d
import { Level } from "../../src/protocol/mod.ts";
import { upgradeTwoSites } from "./two_sites.ts";

Deno.test(
  "a cluster of 529dc90d with two sites is upgraded and goes back, and no packet is lost or bare",
  () => upgradeTwoSites("529dc90d", Level.services),
);
