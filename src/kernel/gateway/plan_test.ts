import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../base/mod.ts";
import type { Link, Route } from "../../lib/netlink/mod.ts";
import { LINK } from "../../lib/netlink/testing/link.ts";
import { formatStep, HOST, NOTHING, sysctl } from "../access/mod.ts";
import type { DesiredGateway, GatewayWorkload } from "./desired.ts";
import { IPV6 } from "./families/family.ts";
import { planIpv6Removal } from "./families/plan_ipv6.ts";
import { NO_TUNNELS, type ObservedGateway, type ObservedPeer } from "./observed.ts";
import { ALIAS, LINK_INDEX } from "./names.ts";
import { planGateway, planRemoval } from "./plan.ts";

const WEB: GatewayWorkload = {
  id: "webwebwebwebwebwebwebwebwe",
  target: { kind: "path", path: "/run/netns/web" },
  addresses: ["10.64.0.2"],
  hasWayOut: true,
  ports: [],
};
const DESIRED: DesiredGateway = {
  workloads: [WEB],
  forwarded: [],
  tunnels: [],
  overlayPrefixes: ["10.64.0.0/11"],
  vxlanPorts: [19_999],
};

function link(index: number, name: string, more: Partial<Link> = {}): Link {
  return { ...LINK, index, name, up: true, lowerUp: true, ...more };
}

function address(index: number, text: string, scope = 0) {
  return {
    index,
    address: IpAddress.parse(text),
    prefixLength: 24,
    peer: null,
    scope,
    permanent: true,
    temporary: false,
    tentative: false,
    duplicate: false,
  };
}

const peer = (more: Partial<ObservedPeer> = {}): ObservedPeer => ({
  ...NOTHING,
  marks: [],
  fd: 9,
  namespaceId: null,
  ...more,
});

const EMPTY: ObservedGateway = {
  gateway: null,
  tunnels: NO_TUNNELS,
  underlays: new Map(),
  host: peer({ addresses: [address(2, "192.0.2.1")], links: new Map([[2, link(2, "eth0")]]) }),
  workloads: new Map([[WEB.id, peer({ addresses: [address(5, "10.64.0.2")] })]]),
  tables: [],
  rules: [],
  inHost: {
    rules: [],
    openings: [sysctl(HOST, ["net/ipv4/conf/eth0/forwarding", "1"])],
    wereRulesMissing: false,
  },
  ended: { gateway: [], host: [] },
};

Deno.test("an opened metadata address gets past the gateway's routes, and its neighbours do not", () => {
  const routesWith = (more: Partial<DesiredGateway>) =>
    planGateway({ ...DESIRED, workloads: [], ...more }, EMPTY).common.flatMap(formatStep).join(
      "\n",
    );
  const openMetadata = ["169.254.169.254", "100.100.100.200", "fd20:ce::254", "fd00:ec2::254"];
  assert.doesNotMatch(routesWith({}), /169\.254\.169\.254|168\.63\.129\.16/);
  const opened = routesWith({ openMetadata });
  assert.match(opened, /unreachable .*169\.254\.0\.0\/16/);
  assert.match(opened, /169\.254\.169\.254.* via 169\.254\.71\.1/);
  assert.doesNotMatch(opened, /100\.100\.100\.200|fd00/);

  const ipv6 = { family: 6, overlayPrefixes: [] } as const;
  const [closed6, opened6] = [routesWith(ipv6), routesWith({ ...ipv6, openMetadata })];
  for (const barrier of [/unreachable .*fd20:ce::254/, /unreachable .*64:ff9b::6464:64c8/]) {
    assert.match(closed6, barrier);
    assert.doesNotMatch(opened6, barrier);
  }
  assert.match(opened6, /unreachable .*fd00:ec2::\/32/);
  assert.match(opened6, /fd00:ec2::254.* via fe80::/);
});

Deno.test("no interface forwards before the routes that refuse overlay addresses", () => {
  const { common, workloads } = planGateway(DESIRED, EMPTY);
  const lines = common.flatMap(formatStep);
  const placeOf = (pattern: RegExp) => {
    const place = lines.findIndex((line) => pattern.test(line));
    assert.notEqual(place, -1, `${pattern} in ${lines.join("\n")}`);
    return place;
  };
  const barriers = [/unreachable .*169\.254\.0\.0\/16/, /unreachable .*10\.64\.0\.0\/11/];
  const forwarding = [/ip_forward=1/, /agent0\/forwarding=1/, /eth0\/forwarding=1/];
  for (const barrier of barriers) {
    assert.ok(placeOf(barrier) < placeOf(/create veth link uplink0/));
    for (const one of forwarding) assert.ok(placeOf(barrier) < placeOf(one));
  }
  assert.match(workloads.get(WEB.id)?.flatMap(formatStep)[0] ?? "", /create veth link gw/);
});

Deno.test("a foreign interface with a name of ours is left alone, and named", () => {
  const links = new Map([[3, link(3, "agent0")]]);
  const { common } = planGateway(DESIRED, { ...EMPTY, host: { ...EMPTY.host, links } });
  assert.match(
    common.flatMap(formatStep).join("\n"),
    /refused: this host has an interface agent0 that does not belong to the agent/,
  );
});

Deno.test("the gateway's share in the host's namespace goes before its link", () => {
  const rules = [sysctl(HOST, ["net/ipv4/conf/eth0/forwarding", "0"])];
  const found: ObservedGateway = {
    ...EMPTY,
    gateway: NOTHING,
    host: peer({ links: new Map([[LINK_INDEX, link(LINK_INDEX, "agent0", { alias: ALIAS })]]) }),
    inHost: { rules, openings: [], wereRulesMissing: false },
  };
  assert.deepEqual(planRemoval(found).common.flatMap(formatStep), [
    "host: sysctl net/ipv4/conf/eth0/forwarding=0",
    `host: delete link with ifindex ${LINK_INDEX}`,
    "agent_gateway: netns delete",
  ]);
});

Deno.test("the host loses its IPv6 address towards the gateway before the rules that guard it", () => {
  const host = peer({ addresses: [address(LINK_INDEX, `${IPV6.host.address}`)] });
  const rules = [{ where: HOST, lines: ["delete table"], run: () => {} }];
  const inHost = { rules, openings: [], wereRulesMissing: false };
  const lines = planIpv6Removal({ ...EMPTY, family: 6, host, inHost }).common.flatMap(formatStep);
  assert.match(lines.join("\n"), /delete address .*\nhost: delete table$/);
});

Deno.test("a workload keeps a default route of its own", () => {
  const route: Route = {
    family: 4,
    destination: Cidr.parse("0.0.0.0/0"),
    source: null,
    type: "unicast",
    table: 254,
    protocol: 3,
    scope: 0,
    nextHops: [{ index: 7, gateway: IpAddress.parse("172.17.0.1"), weight: 1 }],
    preferredSource: null,
    metric: 0,
    mtuBytes: null,
    mtuLearned: false,
  };
  const pod = peer({ addresses: [address(5, "10.64.0.2")], routes: [route] });
  const { workloads } = planGateway(DESIRED, { ...EMPTY, workloads: new Map([[WEB.id, pod]]) });
  const lines = workloads.get(WEB.id)?.flatMap(formatStep).join("\n") ?? "";
  assert.match(lines, /replace route to 169\.254\.1\.1\/32/);
  assert.doesNotMatch(lines, /0\.0\.0\.0\/0/);
});
