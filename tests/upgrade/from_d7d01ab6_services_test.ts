// needs: root vxlan nft
// uses: d7d01ab6
import { Level } from "../../src/protocol/mod.ts";
import { upgradeServiceAndBorder } from "./service_and_border.ts";

Deno.test(
  "a service and a border of d7d01ab6 hold through an upgrade, and on a host that goes back",
  () => upgradeServiceAndBorder("d7d01ab6", Level.applications),
);
