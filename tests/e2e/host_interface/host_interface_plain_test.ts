// needs: root vxlan nft
import { testPoints } from "./points.ts";

Deno.test(
  "a host on a plain network reaches its workloads, and opens nothing but the chosen ports",
  { sanitizeOps: true, sanitizeResources: true },
  (t) => testPoints(t, { encrypted: false }),
);
