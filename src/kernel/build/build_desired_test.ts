import assert from "node:assert/strict";
import { encodeBase32, encodeBase64url } from "../../base/mod.ts";
import type {
  LocalEndpoint,
  ProjectedEncryption,
  ProjectedHolder,
  ProjectedNetwork,
  Projection,
} from "../../model/mod.ts";
import { buildDesired } from "./build_desired.ts";
import { deviceEndpointsOf } from "./build_devices.ts";
import { maybePortName, portName } from "../round/mod.ts";

const id = (number: number) => encodeBase32(new Uint8Array(16).fill(number));
const HERE = id(1);
const THERE = id(2);

function network(number: number, name: string): ProjectedNetwork {
  const endpoint = (last: number, nodeId: string) => ({
    id: id(number * 10 + last),
    name: null,
    aliases: [],
    ports: [],
    ip: `10.64.${number}.${last}`,
    mac: `02:00:0a:40:0${number}:0${last}`,
    nodeId,
    vtepAddress: nodeId === HERE ? "192.0.2.1" : "192.0.2.2",
  });
  return {
    id: id(number),
    name,
    vni: 4096 + number,
    subnet: `10.64.${number}.0/24`,
    mtuBytes: 1450,
    port: 19_999,
    unguardedNodes: [],
    internal: false,
    encryption: null,
    endpoints: [endpoint(2, HERE), endpoint(3, THERE), endpoint(4, HERE)],
  };
}

const PROJECTION: Projection = {
  v: 2,
  clusterId: id(8),
  incarnation: id(9),
  generation: 0,
  addressPool: "10.64.0.0/11",
  plainVxlanPort: 19_999,
  node: { id: HERE, index: 1, vtepAddress: "192.0.2.1", bootKey: null },
  networks: [network(3, "shop"), network(4, "bank")],
  ingress: [],
  ingressHosts: [],
  retained: [],
  installed: [],
  goneUpTo: 0,
  digest: "",
};

function attachment(networkNumber: number, last: number): LocalEndpoint {
  return {
    endpointId: id(networkNumber * 10 + last),
    networkId: id(networkNumber),
    target: { kind: "path", path: "/run/netns/web" },
    interfaceName: "eth0",
  };
}

Deno.test("buildDesired tells local from remote, and keeps the order of attachments", () => {
  const { networks, endpoints } = buildDesired(PROJECTION, [attachment(4, 2), attachment(3, 4)]);
  assert.deepEqual(networks.map(({ name }) => name), ["shop", "bank"]);
  assert.deepEqual(networks[0]?.remotes, [
    PROJECTION.networks[0]?.endpoints[1],
  ]);
  assert.deepEqual(endpoints.map(({ ip, prefixLength }) => `${ip}/${prefixLength}`), [
    "10.64.4.2/24",
    "10.64.3.4/24",
  ]);
});

Deno.test("the name server has the first address of the subnet, and the default MAC address of that", () => {
  const { networks, endpoints } = buildDesired(PROJECTION, [attachment(4, 2)]);
  const nameServer = { ip: "10.64.4.1", prefixLength: 24, mac: "02:04:0a:40:04:01" };
  assert.deepEqual(networks[1]?.nameServer, nameServer);
  assert.deepEqual(endpoints[0]?.nameServer, nameServer);
});

Deno.test("buildDesired leaves out what the projection does not confirm", () => {
  // Absent; of a different node; claimed for a different network than its own.
  const strangers = [
    attachment(5, 2),
    attachment(3, 3),
    { ...attachment(3, 2), networkId: id(4) },
  ];
  assert.deepEqual(buildDesired(PROJECTION, strangers).endpoints, []);
});

Deno.test("a port's name fits the kernel's 15 bytes", () => {
  assert.equal(portName(id(200)).length, 15);
  assert.ok(maybePortName(portName(id(200))));
  assert.ok(!maybePortName("eth0"));
});

Deno.test("buildDesired takes a peer's word for what it receives only if it has heard of this host", () => {
  const bootKey = encodeBase64url(new Uint8Array(32).fill(7));
  const holder = (nodeId: string, revision: number): ProjectedHolder => ({
    ...{ nodeId, index: revision, vtepAddress: "192.0.2.9", bootKey, revision },
    state: "attached",
  });
  const encryption: ProjectedEncryption = {
    slot: 5,
    epochs: [{ epoch: 3, secret: encodeBase64url(new Uint8Array(32).fill(9)) }],
    holders: [
      holder(HERE, 20),
      holder(THERE, 10),
      holder(id(5), 30),
      holder(id(6), 5),
      holder(id(7), 6),
    ],
    upTo: 30,
  };
  const except = [{ nodeId: HERE, epoch: 3 }, { nodeId: THERE, epoch: 2 }];
  const told = (nodeId: string, upTo: number) => ({ nodeId, epochs: [2, 3], upTo });
  const { networks: [bank], host } = buildDesired({
    ...PROJECTION,
    node: { ...PROJECTION.node, bootKey },
    networks: [{ ...network(3, "bank"), encryption }],
    installed: [
      {
        networkId: id(3),
        members: [told(THERE, 20), told(id(5), 19), { ...told(id(7), 30), except }],
      },
      { networkId: id(4), members: [told(id(5), 99)] },
    ],
  }, []);
  assert.deepEqual(host.bootPublicKey, new Uint8Array(32).fill(7));
  const { slot, upTo, peers, epochs } = bank?.encryption ?? {};
  assert.deepEqual([slot, upTo], [5, 30]);
  assert.deepEqual(peers?.map(({ nodeId, receives }) => [nodeId, receives]), [
    [THERE, [2, 3]],
    [id(5), []],
    [id(6), null],
    [id(7), [2]],
  ]);
  assert.equal(JSON.stringify(epochs), '[{"epoch":3,"secret":"[secret]"}]');
  assert.deepEqual(epochs?.[0]?.secret.reveal(), new Uint8Array(32).fill(9));
});

Deno.test("buildDesired finds what was told of each network, whoever is silent", () => {
  const holder = (number: number): ProjectedHolder => ({
    ...{ nodeId: id(number), index: number, vtepAddress: "192.0.2.9", bootKey: null, revision: 1 },
    state: "attached",
  });
  const encryption = { slot: 5, epochs: [], holders: [1, 2, 4, 5, 6].map(holder), upTo: 1 };
  const told = (number: number, ...nodes: number[]) => ({
    networkId: id(number),
    members: nodes.map((node) => ({ nodeId: id(node), epochs: [number], upTo: 9 })),
  });
  const { networks } = buildDesired({
    ...PROJECTION,
    networks: [3, 4, 6].map((number) => ({ ...network(number, `n${number}`), encryption })),
    installed: [told(2, 6), told(3, 4, 5), told(5, 2), told(6, 1, 2, 6, 8)],
  }, []);
  const receives = networks.map((one) => one.encryption?.peers.map((peer) => peer.receives));
  assert.deepEqual(receives, [[null, [3], [3], null], [null, null, null, null], [[6], null, null, [
    6,
  ]]]);
});

Deno.test("a workload has a way out if one of its networks is not internal, with its address there", () => {
  const [shop, bank] = [network(3, "shop"), { ...network(4, "bank"), internal: true }];
  const attachments = [attachment(4, 2), attachment(3, 2)];
  const { gateway } = buildDesired({ ...PROJECTION, networks: [shop, bank] }, attachments);
  const [web] = gateway.workloads;
  assert.deepEqual([gateway.workloads.length, web?.hasWayOut], [1, true]);
  assert.deepEqual(web?.addresses, ["10.64.3.2", "10.64.4.2"]);
  assert.deepEqual(gateway.overlayPrefixes, ["10.64.0.0/11"]);
});

Deno.test("a port of every host leads to silent hosts only if it has no other target", () => {
  const port = { protocol: "tcp", hostPort: 8080 } as const;
  const [here, one, two] = [PROJECTION.node.vtepAddress, "192.0.2.7", "192.0.2.8"];
  const ingressHosts = [here, one, two].map((vtepAddress, place) => ({
    nodeId: `node${place}`,
    vtepAddress,
    mtuBytes: 1450 - place,
  }));
  const build = (vtepAddresses: readonly string[], standby: readonly string[]) =>
    buildDesired(
      { ...PROJECTION, ingressHosts, ingress: [{ ...port, vtepAddresses, standby }] },
      [],
    ).gateway;
  const forwarded = { ...port, hostAddress: null };
  assert.deepEqual(build([one], [two]).forwarded, [{ ...forwarded, hosts: [one], standby: [two] }]);
  assert.deepEqual(build([], [one, two]).forwarded, [{
    ...forwarded,
    hosts: [one, two],
    standby: [],
  }]);
  assert.deepEqual(build([here], []).forwarded, []);
  assert.deepEqual(build([one], []).tunnels, [{
    way: "plain",
    local: { identity: here, vtepAddress: here },
    port: 19_999,
    mtuBytes: 1448,
    peers: [one, two].map((vtepAddress) => ({ identity: vtepAddress, vtepAddress })),
  }]);
});

Deno.test("an internal network needs the gateway only for published ports", () => {
  const port = {
    mode: "host",
    protocol: "tcp",
    hostAddress: null,
    hostPort: 8080,
    port: 80,
  } as const;
  const bank = { ...network(4, "bank"), subnet: "10.20.0.0/24", internal: true };
  const published = {
    ...bank,
    endpoints: bank.endpoints.map((endpoint) => ({ ...endpoint, ports: [port] })),
  };
  const build = (one: ProjectedNetwork) =>
    buildDesired({ ...PROJECTION, networks: [one] }, [attachment(4, 2)]).gateway;
  assert.deepEqual(build(bank).workloads, []);
  const { workloads: [web], overlayPrefixes } = build(published);
  assert.deepEqual([web?.hasWayOut, web?.ports.length], [false, 1]);
  assert.deepEqual(overlayPrefixes, ["10.64.0.0/11", "10.20.0.0/24"]);
});

Deno.test("exactly the cluster's subnets are closed; under an older leader, the gateway closes the whole pool", () => {
  const subnets = ["10.20.0.0/24", "10.64.0.0/21"];
  const exact = buildDesired({ ...PROJECTION, subnets, membersInSubnets: ["10.20.0.7"] }, []);
  assert.deepEqual(exact.subnets, { prefixes: subnets, memberAddresses: ["10.20.0.7"] });
  assert.deepEqual(exact.gateway.overlayPrefixes, subnets);
  const older = buildDesired(PROJECTION, []);
  assert.deepEqual(older.subnets.prefixes, ["10.64.3.0/24", "10.64.4.0/24"]);
  assert.deepEqual(older.gateway.overlayPrefixes, ["10.64.0.0/11"]);
});

Deno.test("under an older leader, a manager whose address is in a subnet stays open", () => {
  const { subnets } = buildDesired(PROJECTION, [], ["10.64.3.77", "198.51.100.1", "2001:db8::1"]);
  assert.deepEqual(subnets.memberAddresses, ["10.64.3.77"]);
});

Deno.test("the gateway refuses routed prefixes only to the workloads of their network", () => {
  const routes = [
    { prefix: "172.30.0.0/24", endpointId: null },
    { prefix: "192.168.6.0/24", endpointId: id(34) },
    { prefix: "192.168.7.0/24", endpointId: id(33) },
  ];
  const { gateway, endpoints: [plain, router, stranger] } = buildDesired(
    {
      ...PROJECTION,
      networks: [{ ...network(3, "shop"), routes }, network(4, "bank")],
      subnets: ["10.64.3.0/24", "172.30.0.0/24", "192.168.6.0/23"],
      behindEndpoints: ["172.30.0.0/24", "192.168.6.0/24"],
      lans: ["192.168.7.0/24"],
      serviceRanges: ["10.96.0.0/12"],
    },
    [attachment(3, 2), attachment(3, 4), attachment(4, 2)].map((one) => (
      { ...one, target: { kind: "path", path: `/run/netns/${one.endpointId}` } }
    )),
  );
  const toLan = { prefix: "192.168.7.0/24", via: "10.64.3.3" };
  assert.deepEqual(plain?.routes, [{ prefix: "192.168.6.0/24", via: "10.64.3.4" }, toLan]);
  assert.deepEqual([router?.routes, router?.behind], [[toLan], [routes[1]]]);
  assert.deepEqual([plain?.behind, stranger?.routes], [undefined, undefined]);
  assert.deepEqual(gateway.overlayPrefixes, ["10.64.3.0/24"]);
  assert.deepEqual(gateway.networks, [{
    vni: 4099,
    routed: routes.map(({ prefix }) => prefix),
    workloads: [id(32), id(34)],
  }]);
});

Deno.test("a route is closed to the host and to its containers only where they are on its network", () => {
  const [subnet, routed] = ["10.64.3.0/24", "192.168.6.0/24"];
  const projection = {
    ...PROJECTION,
    networks: [
      { ...network(3, "shop"), routes: [{ prefix: routed, endpointId: null }] },
      network(4, "bank"),
    ],
    subnets: [subnet, "10.244.0.0/16", routed],
    behindEndpoints: ["10.244.0.0/16", routed],
  };
  const closed = (vni: number, more: object, from = projection) => {
    const { prefixes, forwarded } =
      buildDesired(from, [{ ...attachment(vni, 2), ...more }]).subnets;
    return [prefixes, forwarded];
  };
  const host = { target: { kind: "host", openPorts: [], hasPods: false } };
  assert.deepEqual(closed(3, {}), [[subnet], undefined]);
  assert.deepEqual(closed(3, { isContainer: true }), [[subnet], [routed]]);
  assert.deepEqual(closed(3, host), [[subnet, routed], undefined]);
  assert.deepEqual(closed(4, host), [[subnet], undefined]);
  assert.deepEqual(closed(3, host, { ...projection, networks: [] }), [
    projection.subnets,
    undefined,
  ]);
  // A leader of 0.2.0 does not say which of them are routes to workloads.
  assert.deepEqual(closed(4, {}, { ...projection, behindEndpoints: [] }), [
    projection.subnets,
    undefined,
  ]);
});

Deno.test("a network that stays the same object is built again when the projection around it changes", () => {
  const hostOf = (nodeId, index, site) => ({ nodeId, index, site, hostname: site, bootKey: null });
  const sites = {
    own: "here",
    mtuBytes: 1400,
    hosts: [hostOf(HERE, 1, "here"), hostOf(THERE, 2, "there")].sort((one, other) =>
      one.nodeId < other.nodeId ? -1 : 1
    ),
    nearOnly: [],
  };
  const switchover = { step: "receive", vni: 5000 };
  const networks = [{ ...network(3, "shop"), switchover }];
  const builtOf = (projection) => buildDesired(projection, []).networks;
  let projection = { ...PROJECTION, networks };
  for (
    const change of [
      { node: { ...PROJECTION.node, vtepAddress: "192.0.2.9" } },
      { plainVxlanPort: 4789 },
      { realPrefixes: [{ networkId: id(3), prefix: "192.168.1.0/24" }] },
      { sites },
      { transit: { id: id(7), port: 20_000, encryption: { epochs: [], holders: [] } } },
    ]
  ) {
    const before = builtOf(projection);
    assert.equal(builtOf({ ...projection })[0].grants, before[0].grants);
    projection = { ...projection, ...change };
    assert.notDeepEqual(builtOf(projection), before, Object.keys(change)[0]);
    assert.deepEqual(builtOf(projection), builtOf(structuredClone(projection)));
  }
});

Deno.test("a network that a restore has made plain exchanges no frames within the site, also by the plain tunnel", () => {
  const shop = network(3, "shop");
  const ports = [{ mode: "ingress", protocol: "tcp", hostAddress: null, hostPort: 80, port: 80 }];
  const endpoints = shop.endpoints.with(0, { ...shop.endpoints[0], ports });
  const networks = [{ ...shop, endpoints, isReverted: true }];
  const desired = buildDesired({ ...PROJECTION, networks }, [attachment(3, 2)]);
  const [{ remotes, grants }] = desired.networks;
  assert.deepEqual([remotes, grants.addresses.filter(({ sender }) => sender !== null)], [[], []]);
  assert.deepEqual(desired.gateway.encrypted.addresses, ["10.64.3.2"]);
  assert.equal(desired.endpoints.length, 1);
});

Deno.test("a tunnel's endpoint follows from the projection, and gets no egress", () => {
  const projection = { ...PROJECTION, tunnels: [{ networkId: id(3), endpointId: id(34) }] };
  const { endpoints, gateway } = buildDesired(projection, [
    attachment(3, 2),
    ...deviceEndpointsOf(projection),
  ]);
  const pathsOf = (all) => all.map(({ target }) => target.path);
  assert.deepEqual(pathsOf(endpoints), ["/run/netns/web", "/run/netns/agent-shop.devices"]);
  assert.deepEqual(pathsOf(gateway.workloads), ["/run/netns/web"]);
});

Deno.test("the gateway gets the opened metadata addresses", () => {
  const openMetadata = ["100.100.100.200"];
  const { gateway } = buildDesired({ ...PROJECTION, openMetadata }, [attachment(3, 2)]);
  assert.deepEqual(gateway.openMetadata, openMetadata);
});
