// needs: root esp nft by-name
import { testPoints } from "./points.ts";

Deno.test(
  "a host on an encrypted network reaches its workloads, and opens nothing but the chosen ports",
  { sanitizeOps: true, sanitizeResources: true },
  (t) => testPoints(t, { encrypted: true }),
);
