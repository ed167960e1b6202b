// needs: root vxlan nft by-name
// uses: 9322af8d
import { Level } from "../../src/protocol/mod.ts";
import { upgradeServiceAndBorder } from "./service_and_border.ts";

Deno.test(
  "a service and a border of 9322af8d hold through an upgrade, and on a host that goes back",
  () => upgradeServiceAndBorder("9322af8d", Level.fleets),
);
