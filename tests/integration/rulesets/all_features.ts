/** A host with all features. Host 2 is in its site, and host 3 in a different one. */
import assert from "node:assert/strict";
import { CarrierTables } from "../../../src/kernel/far/mod.ts";
import { buildDesired, type Desired } from "../../../src/kernel/mod.ts";
import type { PublishedPort } from "../../../src/model/mod.ts";
import { parseRuleEnd } from "../../../src/protocol/mod.ts";
import { ofHost } from "../host_interfaces/scene.ts";
import { projected } from "../overlay/anywhere_lab.ts";
import { type Lab, type LabNetwork, nodeOf } from "../overlay/overlay_lab.ts";
import { rule } from "../overlay/rules.ts";

const SUBNET6 = "fd12:3456:789a:1::/64";

function publish(hostPort: number, more: Partial<PublishedPort> = {}): PublishedPort {
  return { mode: "host", protocol: "tcp", hostAddress: null, hostPort, port: 80, ...more };
}

const NETWORKS: readonly LabNetwork[] = [{
  name: "bank",
  mtuBytes: 1280,
  encryption: { slot: 1, epochs: [1] },
  rules: { defaultAction: "deny", rules: [rule("teller", "vault", "5432")] },
  endpoints: [
    { host: 1, number: 2, name: "teller", workload: "teller" },
    { host: 2, number: 3, name: "vault", ports: [publish(8443, { mode: "ingress" })] },
    { host: 3, number: 4 },
  ],
}, {
  name: "shop",
  mtuBytes: 1280,
  internal: false,
  subnet6: SUBNET6,
  multicast: { packetsPerSecond: 1000 },
  routes: [{ prefix: "192.168.7.0/24", via: 101 }],
  endpoints: [
    ofHost("shop", 1, { openPorts: [{ protocol: "tcp", first: 5432, last: 5432 }] }),
    {
      host: 1,
      number: 2,
      workload: "web",
      ports: [
        publish(8080),
        publish(8080, { hostAddress: "::" }),
        publish(8081, { hostAddress: "127.0.0.1" }),
      ],
    },
    { host: 1, number: 3, target: { kind: "handover", path: null }, isContainer: true },
    { host: 2, number: 4, ports: [publish(80, { mode: "ingress" })] },
    { host: 3, number: 5 },
  ],
}, {
  name: "pods",
  mtuBytes: 1280,
  internal: false,
  kubernetes: { podRange: "10.244.0.0/16", serviceRange: "10.96.0.0/12" },
  endpoints: [1, 2].map((host) => ofHost("pods", host, { hasPods: true })),
  routes: [1, 2].map((host) => ({ prefix: `10.244.${host}.0/24`, via: 100 + host, isPods: true })),
}];

/** Gives the network `shop` a service and a border. Its replicas on several hosts make them answer echoes. */
const SERVICE_AND_BORDER = {
  services: [{
    name: "front",
    ip: "10.64.1.254",
    ports: [{ protocol: "tcp", port: 80 }, { protocol: "udp", port: 53 }],
    published: [{ protocol: "tcp", hostPort: 8088, port: 80 }],
  }],
  egress: "deny",
  ingress: "count",
  border: {
    rules: [
      rule("front", "any", "443", { to: parseRuleEnd("outside:198.51.100.0/24") }),
      rule("any", "any", "53/udp", { to: parseRuleEnd("outside:2001:db8:1::/48") }),
      rule("front", "any", "8000-8100", { to: parseRuleEnd("outside:*.example") }),
      rule("any", "front", "80", { from: parseRuleEnd("outside:203.0.113.0/24") }),
    ],
  },
};

/** What the host is to have. `ofShop` is added to that network. */
function desiredOf(lab: Lab, ofShop: object): Desired {
  const onHost2 = { serving: [nodeOf(2)], standby: [] };
  const port = { protocol: "tcp", standby: [], nodeIds: onHost2 } as const;
  const [projection, endpoints] = lab.inputs(1, NETWORKS, {
    ...projected(lab, 1, { sites: ["office", "office", "cloud"], epochs: [1] }),
    subnets6: [SUBNET6],
    ingress: [
      { ...port, hostPort: 80, vtepAddresses: ["192.0.2.2"] },
      { ...port, hostPort: 8443, vtepAddresses: [], isEncrypted: true },
    ],
    ingressHosts: [1, 2].map((host) => (
      { nodeId: nodeOf(host), vtepAddress: `192.0.2.${host}`, mtuBytes: 1450 }
    )),
  });
  const networks = projection.networks.map((one) =>
    one.name === "shop" ? { ...one, ...ofShop } : one
  );
  return buildDesired({ ...projection, networks }, endpoints);
}

/** Sets up host 1 of a lab with three hosts. */
export async function startAllFeatures(lab: Lab): Promise<void> {
  for (const workload of ["teller", "web"]) await lab.addWorkload(workload);
  // It is a router of IPv6, because Linux 6.17 has changed how a host forwards that for the agent alone.
  await lab.in(
    lab.host(1),
    `sh -ec 'sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=1
    ip address add 2001:db8::1/64 dev under0 nodad
    ip link add lan0 up type veth peer name printer; ip link set printer up
    ip address add 192.168.7.1/24 dev lan0
    ip link add cni0 up type bridge; ip address add 10.244.1.1/24 dev cni0
    ip route add default via 192.0.2.254'`,
  );
  lab.reconciler(1).setDesired(desiredOf(lab, {}));
  assert.deepEqual((await lab.reconciler(1).settled()).problems, []);
}

/** Adds a service, a border, and paths that leave from unusual sources. */
export async function addServiceAndBorder(lab: Lab): Promise<void> {
  const { endpoints } = lab.inputs(1, NETWORKS)[0].networks.find(({ name }) => name === "shop");
  const replicas = endpoints.map((one) =>
    /\.[245]$/.test(one.ip) ? { ...one, aliases: ["front"] } : one
  );
  lab.reconciler(1).setDesired(desiredOf(lab, { ...SERVICE_AND_BORDER, endpoints: replicas }));
  assert.deepEqual((await lab.reconciler(1).settled()).problems, []);

  const carrier = CarrierTables.open(lab.testHost(1), 1, () => {}) ?? assert.fail("no far side");
  try {
    const sources = ["192.0.2.1", "2001:db8::1", 40_001];
    const entries = sources.map((source, at) => [3 + at, { place: null, hop: null, source }]);
    carrier.write(new Map(entries), new Set([40_001]));
  } finally {
    carrier.close();
  }
}
