// needs: root vxlan nft by-name
// uses: 34d4bf0b
import { Level } from "../../src/protocol/mod.ts";
import { upgradeServiceAndBorder } from "./service_and_border.ts";

Deno.test(
  "a service and a border of 34d4bf0b hold through an upgrade, and on a host that goes back",
  () => upgradeServiceAndBorder("34d4bf0b", Level.tenants),
);
