/** A small cluster, and sightings on its hosts. */
import type {
  PlaceSight,
  ProjectedRules,
  TracePlace,
  TraceSight,
  TraceSighting,
} from "../../../model/mod.ts";
import { noSight } from "../limits.ts";
import type { TraceEndpoint, TraceNetwork, TraceWorld } from "../world.ts";

export function endpoint(name: string, ip: string, nodeId: string, more = {}): TraceEndpoint {
  return { id: `${name}@${ip}`, name, aliases: [], ip, nodeId, ...more };
}

export const SHOP: TraceNetwork = {
  id: "shop-id",
  name: "shop",
  subnet: "10.64.0.0/24",
  subnet6: "fd00:1::/64",
  internal: false,
  endpoints: [
    endpoint("web", "10.64.0.2", "host1"),
    endpoint("db", "10.64.0.3", "host2"),
    endpoint("host2", "10.64.0.4", "host2", { isHost: true }),
  ],
  routes: [
    { prefix: "192.168.7.0/24", endpointId: "host2@10.64.0.4" },
    { prefix: "192.168.8.0/24", endpointId: null },
  ],
};

/** A node's id is its hostname. */
export function worldOf(more: Partial<TraceWorld> & { rules?: ProjectedRules } = {}): TraceWorld {
  return {
    networks: [SHOP],
    onlyNodeId: null,
    rulesOf: () => more.rules,
    borderRulesOf: () => [],
    readinessOn: () => () => undefined,
    hostnameOf: (nodeId) => nodeId,
    nodeIdOf: (name) => /^host\d$/.test(name) ? name : undefined,
    isSilent: () => false,
    ...more,
  };
}

export function seen(
  hook: TraceSighting["hook"],
  more: Partial<TraceSighting> = {},
): TraceSighting {
  return {
    packet: "probe",
    isWrapped: false,
    hook,
    protocol: 6,
    port: 5432,
    interfaceName: "eth0",
    hasPassed: true,
    droppedBy: null,
    silentNeighbour: null,
    ...more,
  };
}

export const WRAPPED = { isWrapped: true, protocol: 17, port: 19999 } as const;

export function sightOf(
  places: Partial<Record<TracePlace, readonly TraceSighting[] | Partial<PlaceSight>>>,
  more: Partial<TraceSight> = {},
): TraceSight {
  return {
    ...noSight(""),
    problem: null,
    places: Object.entries(places).map(([place, one]) => ({
      place: place as TracePlace,
      blindness: null,
      sightings: [],
      counted: [],
      ...Array.isArray(one) ? { sightings: one } : one,
    })),
    ...more,
  };
}

/** host1, when the probe of `web` has left it. */
export function sent(
  places: Parameters<typeof sightOf>[0] = {},
  more: Partial<TraceSight> = {},
): TraceSight {
  const route = { interfaceName: "eth0", isOfEndpoint: true, address: "10.64.0.2", mtuBytes: 1450 };
  const left = [seen("postrouting")];
  return sightOf(
    { source: left, network: left, host: [seen("postrouting", WRAPPED)], ...places },
    { route, ...more },
  );
}

/** The sightings in `web` when the answer has come. */
export const ANSWERED = { source: [seen("postrouting"), seen("input", { packet: "answer" })] };
