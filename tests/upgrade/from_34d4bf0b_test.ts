// needs: root netns vxlan esp nft rules by-name
// uses: 34d4bf0b
import { Level } from "../../src/protocol/mod.ts";
import { upgradeTwoSites } from "./two_sites.ts";

Deno.test(
  "a cluster of 34d4bf0b with a spoke is upgraded and goes back, and no packet is lost or bare",
  () => upgradeTwoSites("34d4bf0b", Level.tenants, { far: "spoke" }),
);
