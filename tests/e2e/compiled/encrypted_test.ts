// needs: root netns vxlan esp nft by-name
import { testStandIn } from "./stand_in.ts";

await testStandIn("encrypted/encrypted_managers_test.ts");
