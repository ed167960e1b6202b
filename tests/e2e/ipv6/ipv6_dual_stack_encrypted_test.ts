// needs: root vxlan esp nft by-name
import { testDualStack } from "./dual_stack.ts";

Deno.test("an encrypted network carries IPv6 beside IPv4", (t) =>
  testDualStack(t, { encrypted: true }));
