// needs: root vxlan nft by-name
// uses: bc230115
import { Level } from "../../src/protocol/mod.ts";
import { upgradeServiceAndBorder } from "./service_and_border.ts";

Deno.test(
  "a service and a border of bc230115 hold through an upgrade, and on a host that goes back",
  () => upgradeServiceAndBorder("bc230115", Level.spokes),
);
