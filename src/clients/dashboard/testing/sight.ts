// Clusters of any size, for tests.
import { after, node, vault, WELL } from "../../../health/testing/observation.ts";
import type { CheckDigestView, EndpointView } from "../../../protocol/schema/mod.ts";
import type { Sight } from "../lookout.ts";

const upTo = (length: number) => Array.from({ length }, (_, index) => index + 1);

/**
 * `host1`, … and `net1`, …, of which the odd ones are encrypted. Each network has three endpoints on hosts that follow
 * each other: `web1` on `host1`, `api1` on `host2`, `db1` on `host3`. `host777` is silent, and `net2222` fails a check.
 */
export function crowd(hosts: number, networks: number): Sight & Required<Pick<Sight, "details">> {
  const hostOf = (index: number) => `id${(index - 1) % hosts + 1}`;
  const endpointsOf = (index: number) =>
    ["web", "api", "db"].map((kind, at): EndpointView => ({
      id: `${kind}${index}`,
      networkId: `net${index}`,
      nodeId: hostOf(index + at),
      name: `${kind}${index}`,
      aliases: kind === "db" ? [`postgres${index}`] : [],
      ports: kind === "web"
        ? [{ mode: "host", protocol: "tcp", hostAddress: null, hostPort: 30_000 + index, port: 80 }]
        : [],
      ip: `10.${index >> 8}.${index & 255}.${at + 2}`,
      mac: "02:00:00:00:00:01",
      attachment: "attached",
      createdAt: after(0),
      revision: 1,
    }));
  const checkOf = (index: number): CheckDigestView => {
    const small = { outcome: "ok", reason: null } as const;
    const full = { outcome: "mtu", reason: "the route carries less" } as const;
    const faults = index === 2222
      ? [{ from: hostOf(index), to: hostOf(index + 1), small, full }]
      : [];
    const counts = { directions: 6, passed: 6 - faults.length, faultCount: faults.length };
    return { networkId: `net${index}`, finishedAt: after(0), faults, ...counts };
  };
  return {
    ...WELL,
    nodes: upTo(hosts).map((index) =>
      node(index, { role: index > 3 ? "worker" : "manager", alive: index !== 777 })
    ),
    networks: upTo(networks).map((index) => ({
      ...vault(),
      id: `net${index}`,
      name: `net${index}`,
      ...(index % 2 === 0 ? { encrypted: false, encryption: null } : {}),
    })),
    details: {
      endpoints: upTo(networks).flatMap(endpointsOf),
      checks: upTo(networks).map(checkOf),
      traffic: {
        items: upTo(networks).filter((index) => index % 2 === 1).slice(0, 999).map((index) => ({
          networkId: `net${index}`,
          nodeIds: [hostOf(index), hostOf(index + 1)],
          bytesPerSecond: Math.round(9e6 / index),
        })),
        plainNetworks: [{
          networkId: "net2",
          nodeIds: [2, 3, 4].map(hostOf),
          bytesPerSecond: 4000,
        }],
      },
      events: [],
    },
  };
}

/** Puts `host1` into `cloud`, `host2` into `home` and the rest into `office`. `host1` relays for `host2` and `host3`. */
export function inSites(sight: ReturnType<typeof crowd>): ReturnType<typeof crowd> {
  const nodes = sight.nodes?.map((one, at) => ({
    ...one,
    site: ["cloud", "home"][at] ?? "office",
  }));
  const relayed = { way: "relayed", relayId: "id1", roundTripMs: 31, isIdle: false } as const;
  const direct = { way: "direct", relayId: null, roundTripMs: 9.5, isIdle: false } as const;
  const items = [
    { from: "id2", to: "id3", ...relayed },
    { from: "id3", to: "id2", ...relayed },
    { from: "id1", to: "id2", ...direct },
  ];
  return { ...sight, nodes, details: { ...sight.details, paths: { items, total: items.length } } };
}

/** Closes `net1`. It allows `web1` the ports 8000 to 8100 of `api1`, and has refused it port 5432 of `db1`. */
export function refusing(sight: ReturnType<typeof crowd>): ReturnType<typeof crowd> {
  const networks = sight.networks?.map((one) =>
    one.id === "net1" ? { ...one, defaultAction: "deny" as const } : one
  );
  const rule = { id: "r", from: "web1", to: "api1", protocol: "tcp" as const, nodeLabels: {} };
  const items = [{ ...rule, ports: [{ first: 8000, last: 8100 }], nodes: [], warnings: [] }];
  const command = "agent rule add net1 --from web1 --to db1 --port 5432/tcp";
  const refused = [
    { from: "web1", to: "db1", protocol: "tcp", port: 5432, count: 1, command, advice: null },
  ];
  const counts = { networkId: "net1", allowed: {}, refused, refusedCount: 1, uncountedNodes: [] };
  const rules = [{ rules: { defaultAction: "deny" as const, items }, counts }];
  return { ...sight, networks, details: { ...sight.details, rules } };
}
