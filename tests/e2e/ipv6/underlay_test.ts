// needs: root vxlan nft
import { leadsOverIpv6 } from "./underlay_scene.ts";

Deno.test("a port of every host leads to a host with only IPv6, with the client's address", () =>
  leadsOverIpv6({ encrypted: false }));
