// needs: root vxlan nft by-name
// uses: 75097bd5
import { Level } from "../../src/protocol/mod.ts";
import { upgradeServiceAndBorder } from "./service_and_border.ts";

Deno.test(
  "a service and a border of 75097bd5 hold through an upgrade, and on a host that goes back",
  () => upgradeServiceAndBorder("75097bd5", Level.unattended),
);
