// needs: root netns vxlan esp nft rules by-name
// uses: bc230115
import { Level } from "../../src/protocol/mod.ts";
import { upgradeTwoSites } from "./two_sites.ts";

Deno.test(
  "a cluster of bc230115 with a spoke is upgraded and goes back, and no packet is lost or bare",
  () => upgradeTwoSites("bc230115", Level.spokes, { far: "spoke" }),
);
