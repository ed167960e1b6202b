import assert from "node:assert/strict";
import { host, node, vault } from "../../health/testing/observation.ts";
import { formatMetrics, MAX_NETWORKS } from "./mod.ts";
import { LINE, OF_LEADER } from "./testing/measurements.ts";

Deno.test("the guard has series before it drops a packet", () => {
  assert.deepEqual(formatMetrics(OF_LEADER).match(/^agent_refused.*/gm), [
    'agent_refused_packets_total{reason="guard-egress",network="vault"} 0',
    'agent_refused_packets_total{reason="guard-ingress",network="vault"} 5',
    'agent_refused_packets_total{reason="XfrmInNoStates"} 6',
    'agent_refused_frames_total{network="vault",peer="host2"} 7',
  ]);
});

Deno.test("the series of a large cluster are bounded, and include the network with a fault", () => {
  const nodes = Array.from({ length: 1000 }, (_, at) => ({ ...node(at + 1), line: LINE }));
  const well = Array.from({ length: 8000 }, (_, at) => ({ ...vault(), name: `net${at}` }));
  const observation = { ...OF_LEADER.observation, nodes, networks: [...well, vault(0, ["id2"])] };
  const text = formatMetrics({ ...OF_LEADER, observation });
  const more = text.split("\n").length - formatMetrics(OF_LEADER).split("\n").length;
  assert.equal(more, 3 * (MAX_NETWORKS - 1));
  assert.match(text, /^agent_network_epoch_missing_nodes\{network="vault"\} 1$/m);
});

Deno.test("paths have series only with several sites, and for a bounded number of peers", () => {
  assert.doesNotMatch(formatMetrics(OF_LEADER), /agent_path/);
  const direct = { way: "direct", relayId: null, relayHostname: null, isIdle: false } as const;
  const paths = Array.from({ length: 100 }, (_, at) => (
    { ...direct, nodeId: `id${at}`, hostname: `shop${at}`, site: `shop${at}`, roundTripMs: 5 }
  ));
  const relayed = {
    way: "relayed",
    relayId: "id0",
    relayHostname: "cloud",
    isIdle: false,
  } as const;
  const home = { ...relayed, nodeId: "id", hostname: "home1", site: "home", roundTripMs: 25 };
  const observation = { ...OF_LEADER.observation, host: host({ paths: [...paths, home] }) };
  const lines = formatMetrics({ ...OF_LEADER, observation }).match(/^agent_path.*/gm) ?? [];
  assert.deepEqual(
    lines.filter((line) => /home|^agent_paths.*[^ ]\d$|^agent_paths.* 1$/.test(line)),
    [
      'agent_paths{way="direct",idle="false"} 100',
      'agent_paths{way="relayed",idle="false"} 1',
      'agent_path_info{peer="home1",site="home",way="relayed",relay="cloud"} 1',
      'agent_path_round_trip_seconds{peer="home1",site="home"} 0.025',
    ],
  );
  assert(lines.includes("agent_paths_by_tcp 0"));
  assert.equal(lines.length, 7 + 2 * 32);
});

Deno.test("each connection limit has a series", () => {
  assert.deepEqual(formatMetrics(OF_LEADER).match(/^agent_limited.*/gm), [
    'agent_limited_connections_total{network="vault",limit="rate"} 3',
  ]);
});
