// needs: root netns vxlan esp nft rules by-name
// uses: 9322af8d
import { Level } from "../../src/protocol/mod.ts";
import { upgradeTwoSites } from "./two_sites.ts";

Deno.test(
  "a cluster of 9322af8d with a spoke is upgraded and goes back, and no packet is lost or bare",
  () => upgradeTwoSites("9322af8d", Level.fleets, { far: "spoke" }),
);
