import assert from "node:assert/strict";
import { ofSites } from "./site_families.ts";

Deno.test("a site has four series for its worst line, and none without a measurement", () => {
  const good = {
    condition: "ok",
    lossRatio: 0,
    roundTripMs: 900,
    publicAddress: "192.0.2.7",
    path: "direct",
  };
  const bad = { ...good, condition: "lossy", lossRatio: 0.08, roundTripMs: 600 };
  const nodes = [["shop", good], ["shop", bad], ["shop", good], ["cloud"]]
    .map(([site, line]) => ({ site, line, alive: true, lastSeenAt: null }));
  assert.deepEqual([...ofSites({ nowMs: 0, nodes })].join("").match(/^agent_site_line.*/gm), [
    'agent_site_line_loss_ratio{site="shop",kind="hub"} 0.08',
    'agent_site_line_round_trip_seconds{site="shop",kind="hub"} 0.6',
    'agent_site_line_degraded{site="shop",kind="hub"} 1',
    'agent_site_line_info{site="shop",kind="hub",path="direct",address="192.0.2.7"} 1',
  ]);
});
