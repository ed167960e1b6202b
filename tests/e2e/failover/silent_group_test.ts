// needs: root vxlan nft by-name
import { silentGroupScene } from "./silent_group.ts";

Deno.test("silent ephemeral hosts stay while their kernels answer, and a terminated one goes", () =>
  silentGroupScene({ encrypted: false }));
