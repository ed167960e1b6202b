// needs: root netns vxlan nft
/**
 * How long `agent apply` takes for 100 and for 1,000 networks, each with two rules, a route and a service.
 *
 * Usage: scripts/bench apply
 *
 * @module
 */
import { withCluster } from "../lab/cluster/cluster.ts";

function measure(count: number): Promise<{ newMs: number; sameMs: number }> {
  return withCluster(1, async ({ manager }) => {
    const networks = Array.from({ length: count }, (_, at) => ({
      name: `shop${at}`,
      defaultAction: "deny",
      rules: [{ from: "web", to: "db", ports: [5432] }, { from: "any", to: "web" }],
      routes: [{ prefix: `172.${20 + (at >> 8)}.${at & 255}.0/24`, node: "host1" }],
      services: [{ name: "web", ports: [{ port: 80 }] }],
    }));
    Deno.writeTextFileSync(manager.lab.path("/run/networks.json"), JSON.stringify({ networks }));
    const timed = async () => {
      const beganMs = performance.now();
      await manager.must("apply", "/run/networks.json");
      return Math.round(performance.now() - beganMs);
    };
    const [newMs, sameMs] = [await timed(), await timed()];
    console.log(`${count} networks: ${newMs} ms when new, ${sameMs} ms when unchanged`);
    return { newMs, sameMs };
  });
}

const [hundred, thousand] = [await measure(100), await measure(1000)];
console.log(
  JSON.stringify({ benchmark: "apply", hundred, thousand, ratio: thousand.newMs / hundred.newMs }),
);
