import assert from "node:assert/strict";
import { node, vault } from "../../health/testing/observation.ts";
import { formatMetrics, MAX_NETWORKS } from "./mod.ts";
import { OF_LEADER } from "./testing/measurements.ts";

Deno.test("the guard has series before it drops a packet", () => {
  assert.deepEqual(formatMetrics(OF_LEADER).match(/^agent_refused.*/gm), [
    'agent_refused_packets_total{reason="guard-egress",network="vault"} 0',
    'agent_refused_packets_total{reason="guard-ingress",network="vault"} 5',
    'agent_refused_packets_total{reason="XfrmInNoStates"} 6',
  ]);
});

Deno.test("the series of a large cluster are bounded, and include the network with a fault", () => {
  const nodes = Array.from({ length: 1000 }, (_, at) => node(at + 1));
  const well = Array.from({ length: 8000 }, (_, at) => ({ ...vault(), name: `net${at}` }));
  const observation = { ...OF_LEADER.observation, nodes, networks: [...well, vault(0, ["id2"])] };
  const text = formatMetrics({ ...OF_LEADER, observation });
  const more = text.split("\n").length - formatMetrics(OF_LEADER).split("\n").length;
  assert.equal(more, 3 * (MAX_NETWORKS - 1));
  assert.match(text, /^agent_network_epoch_missing_nodes\{network="vault"\} 1$/m);
});
