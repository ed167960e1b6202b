// needs: root netns vxlan by-name
import { testStandIn } from "./stand_in.ts";

await testStandIn("join_test.ts", "isolation_test.ts");
