import assert from "node:assert/strict";
import type { IngressPort, Projection } from "../../model/mod.ts";
import { buildGateway } from "./build_gateway.ts";

/** `twin` has the address of `near`, in a different site. `old` cannot encrypt, and neither can `lost`. */
const HOSTS = [
  { nodeId: "here", index: 1, site: "office", vtepAddress: "192.168.1.2" },
  { nodeId: "near", index: 2, site: "office", vtepAddress: "192.168.1.3" },
  { nodeId: "twin", index: 3, site: "home", vtepAddress: "192.168.1.3" },
  { nodeId: "other", index: 4, site: "home", vtepAddress: "192.168.1.2" },
];
const OLD = { nodeId: "old", vtepAddress: "192.168.1.9" };

const WITHOUT_KEYS: Projection = {
  v: 2,
  clusterId: "cluster",
  incarnation: "incarnation",
  generation: 0,
  addressPool: "10.64.0.0/11",
  plainVxlanPort: 19_999,
  node: { id: "here", index: 1, vtepAddress: "192.168.1.2", bootKey: null },
  networks: [],
  ingress: [],
  ingressHosts: [...HOSTS.slice(0, 2), OLD].map(({ nodeId, vtepAddress }) => ({
    nodeId,
    vtepAddress,
    mtuBytes: 1450,
  })),
  sites: {
    own: "office",
    mtuBytes: 1400,
    hosts: HOSTS.map((host) => ({ ...host, publicHosts: [], isRelay: false, bootKey: null })),
    nearOnly: ["old"],
  },
  retained: [],
  installed: [],
  goneUpTo: 0,
  digest: "",
};
const holders = HOSTS.map((
  host,
) => ({ ...host, bootKey: null, revision: 1, state: "attached" } as const));
const PROJECTION: Projection = {
  ...WITHOUT_KEYS,
  transit: { id: "transit", port: 20_007, encryption: { slot: 7, epochs: [], holders, upTo: 1 } },
};

function port(hostPort: number, isEncrypted: boolean, ...serving: readonly string[]): IngressPort {
  const nodeIds = { serving, standby: [] };
  return { protocol: "tcp", hostPort, vtepAddresses: [], standby: [], nodeIds, isEncrypted };
}

function build(projection: Projection, ...ingress: readonly IngressPort[]) {
  const { forwarded, tunnels, ...rest } = buildGateway({ ...projection, ingress }, []);
  return {
    ...rest,
    targets: forwarded.map(({ hostPort, hosts }) => `${hostPort}: ${hosts.join(" ")}`),
    tunnels: tunnels.map(({ way, port, mtuBytes, local, peers }) =>
      `${way} ${port} ${mtuBytes} ${
        [local, ...peers].map((end) => `${end.identity}@${end.vtepAddress}`).join(" ")
      }`
    ),
  };
}

Deno.test("each target of a port is reached by the way of its network and its site", () => {
  const all = ["near", "twin", "old", "lost"];
  const built = build(PROJECTION, port(80, false, ...all), port(443, true, ...all));
  assert.deepEqual(built.targets, [
    "80: 192.168.1.3 240.65.0.3 192.168.1.9",
    "443: 240.65.0.2 240.65.0.3",
  ]);
  assert.deepEqual(built.tunnels, [
    "plain 19999 1450 192.168.1.2@192.168.1.2 192.168.1.3@192.168.1.3 192.168.1.9@192.168.1.9",
    "sealed 20007 1416 240.65.0.1@192.168.1.2 240.65.0.2@192.168.1.3",
    "far 20007 1264 240.65.0.1@240.65.0.1 240.65.0.3@240.65.0.3",
  ]);
  assert.deepEqual(built.encrypted?.ports, [{ protocol: "tcp", hostPort: 443 }]);
  assert.deepEqual(built.vxlanPorts, [19_999, 20_007, 19_998]);
});

Deno.test("without the transit keys, an encrypted port and a far target get no connections", () => {
  const built = build(
    WITHOUT_KEYS,
    port(80, false, "near", "twin"),
    port(443, true, "near", "twin"),
  );
  assert.deepEqual(built.targets, ["80: 192.168.1.3"]);
  assert.deepEqual(built.tunnels.map((line) => line.split(" ")[0]), ["plain"]);
  const { nodeIds: _, ...byAddress } = { ...port(443, true), vtepAddresses: ["192.168.1.3"] };
  assert.deepEqual(build(PROJECTION, port(80, false), byAddress).targets, []);
});

Deno.test("a host has only the tunnels that a port needs, and every host as a peer if it is behind a port", () => {
  const ways = (...ports: readonly IngressPort[]) =>
    build(PROJECTION, ...ports).tunnels.map((line) =>
      `${line.split(" ")[0]} ${line.split("@").length - 2}`
    );
  assert.deepEqual(ways(), []);
  assert.deepEqual(ways(port(80, false, "near")), ["plain 2"]);
  assert.deepEqual(ways(port(443, true, "near")), ["sealed 1"]);
  assert.deepEqual(ways(port(443, true, "twin")), ["far 1"]);
  assert.deepEqual(ways(port(443, true, "here")), ["sealed 1", "far 2"]);
});

Deno.test("over IPv6 a host has one identity on the plain way and a different one in ESP, both IPv4", () => {
  const hosts = HOSTS.slice(0, 2).map((host) => ({
    ...host,
    vtepAddress: `2001:db8::${host.index}`,
  }));
  const { sites: _, transit, ...rest } = PROJECTION;
  assert.ok(transit !== undefined);
  const built = build(
    {
      ...rest,
      node: { ...rest.node, vtepAddress: "2001:db8::1" },
      ingressHosts: hosts.map((host) => ({ ...host, mtuBytes: 1430 })),
      transit: {
        ...transit,
        encryption: {
          ...transit.encryption,
          holders: hosts.map((host, at) => ({ ...holders[at], ...host })),
        },
      },
    },
    { protocol: "tcp", hostPort: 80, vtepAddresses: ["2001:db8::2", "2001:db8::9"], standby: [] },
    port(443, true, "near"),
  );
  assert.deepEqual(built.targets, ["80: 240.66.0.2", "443: 240.65.0.2"]);
  assert.deepEqual(built.tunnels, [
    "plain 19999 1430 240.66.0.1@2001:db8::1 240.66.0.2@2001:db8::2",
    "sealed 20007 1396 240.65.0.1@2001:db8::1 240.65.0.2@2001:db8::2",
  ]);
});
