// needs: root vxlan esp nft by-name
import { silentGroupScene } from "./silent_group.ts";

Deno.test("silent ephemeral hosts answer in ESP and across sites, also after a removal has rotated the keys", () =>
  silentGroupScene({ encrypted: true }));
