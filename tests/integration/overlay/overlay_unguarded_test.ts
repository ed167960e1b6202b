// needs: root netns vxlan
import { overlayTest } from "./overlay_lab.ts";
import { unguarded } from "./unguarded.ts";

overlayTest(
  "a plain network is refused without a guard unless that is allowed",
  2,
  (lab) =>
    unguarded(lab, {
      name: "shop",
      endpoints: [{ host: 1, number: 2, workload: "web" }, {
        host: 2,
        number: 4,
        workload: "store",
      }],
    }, /other hosts could send packets into it/),
);
