// needs: root netns vxlan esp nft rules by-name
// uses: 75097bd5
import { Level } from "../../src/protocol/mod.ts";
import { upgradeTwoSites } from "./two_sites.ts";

Deno.test(
  "a cluster of 75097bd5 with a spoke is upgraded and goes back, and no packet is lost or bare",
  () => upgradeTwoSites("75097bd5", Level.unattended, { far: "spoke" }),
);
