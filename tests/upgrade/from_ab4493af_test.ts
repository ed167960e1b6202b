// needs: root netns vxlan esp nft rules by-name
// uses: ab4493af
import { Level } from "../../src/protocol/mod.ts";
import { upgradeTwoSites } from "./two_sites.ts";

Deno.test(
  "a cluster of ab4493af with two sites is upgraded and goes back, and no packet is lost or bare",
  () => upgradeTwoSites("ab4493af", Level.rules),
);
