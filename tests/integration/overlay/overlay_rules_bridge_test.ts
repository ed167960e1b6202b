// needs: root netns vxlan bridge-ct by-name
// A kernel without nf_conntrack_bridge runs the usual tests with a table of the family `inet`.
import { overlayTest } from "./overlay_lab.ts";
import { RULES_TESTS } from "./rules.ts";

for (const [name, test] of Object.entries(RULES_TESTS)) overlayTest(`bridge: ${name}`, 2, test);
