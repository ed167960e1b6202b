// needs: root vxlan nft
import { testDualStack } from "./dual_stack.ts";

Deno.test("a plain network carries IPv6 beside IPv4", (t) =>
  testDualStack(t, { encrypted: false }));
