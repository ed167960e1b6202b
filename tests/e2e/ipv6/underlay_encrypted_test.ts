// needs: root vxlan esp nft by-name
import { leadsOverIpv6 } from "./underlay_scene.ts";

Deno.test("a port of an encrypted network leads to a host with only IPv6 in ESP", () =>
  leadsOverIpv6({ encrypted: true }));
