// needs: root vxlan nft by-name
// uses: 529dc90d
import { Level } from "../../src/protocol/mod.ts";
import { upgradeServiceAndBorder } from "./service_and_border.ts";

Deno.test(
  "a service and a border of 529dc90d hold through an upgrade, and on a host that goes back",
  () => upgradeServiceAndBorder("529dc90d", Level.services),
);
