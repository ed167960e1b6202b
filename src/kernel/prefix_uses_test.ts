import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../base/mod.ts";
import type { Link, Route } from "../lib/netlink/mod.ts";
import type { ClosingPrefix } from "../model/mod.ts";
import { parseSockets, planPrefixUses, type UseSight } from "./prefix_uses.ts";

const OWN = "192.0.2.1";
const ip = (text: string) => IpAddress.parse(text);

const route = (prefix: string, type = "unicast") =>
  ({ destination: Cidr.parse(prefix), type, nextHops: [{ index: 2 }] }) as unknown as Route;
const socket = (remote: string, local = OWN) => ({ local: ip(local), remote: ip(remote) });
const flow = (from: string, to: string, answeredBy = to, answeredTo = from) => ({
  source: ip(from),
  destination: ip(to),
  answeredBy: ip(answeredBy),
  answeredTo: ip(answeredTo),
});

function lost(role: ClosingPrefix["role"], prefix: string, seen: Partial<UseSight>): string {
  return planPrefixUses([{ prefix, role }], {
    links: [{ index: 2, name: "eth0", alias: null } as Link],
    interfaces: [{ name: "eth0", mac: null, addresses: [{ address: OWN, prefixLength: 24 }] }],
    nameServers: [],
    sockets: [],
    flows: [],
    ...seen,
    routes: [route("0.0.0.0/0"), ...seen.routes ?? []],
  }).map((use) => `${use.kind} ${use.prefix}`).join(", ");
}

Deno.test("a host loses the machines of a routed prefix, unless it has a route to them", () => {
  const [lan, desk] = ["192.168.7.0/24", "192.168.7.20"];
  const cases: readonly (readonly [Partial<UseSight>, string])[] = [
    [{ nameServers: ["192.168.7.53", "192.168.8.53", "::1"] }, "name-server 192.168.7.53/32"],
    [{ sockets: [socket(desk), socket(desk)] }, `connection ${desk}/32`],
    // To a published port, and by the way out.
    [{ flows: [flow(desk, OWN, "169.254.1.2")] }, `connection ${desk}/32`],
    [{ flows: [flow("169.254.1.2", desk, desk, OWN)] }, `connection ${desk}/32`],
    [{ sockets: [socket(desk)], routes: [route("192.168.0.0/16")] }, `connection ${desk}/32`],
    [{ sockets: [socket(desk)], routes: [route("192.168.7.0/25")] }, ""],
    // By a route of the network that was there a moment ago.
    [{ sockets: [socket(desk, "10.64.0.2")] }, ""],
  ];
  for (const [seen, expected] of cases) assert.equal(lost("route", lan, seen), expected);
});

Deno.test("a host keeps its route into a subnet, and only its workloads lose that", () => {
  const [routes, desk] = [[route("172.17.0.0/16")], "172.17.0.20"];
  const cases: readonly (readonly [Partial<UseSight>, string])[] = [
    [{ routes }, ""],
    [{ routes, nameServers: [desk], sockets: [socket(desk)], flows: [flow(OWN, desk)] }, ""],
    [{ routes, flows: [flow("169.254.1.2", desk, desk, OWN)] }, `connection ${desk}/32`],
    [{ sockets: [socket(desk)] }, `connection ${desk}/32`],
  ];
  for (const [seen, expected] of cases) {
    assert.equal(lost("subnet", "172.17.0.0/24", seen), expected);
  }
});

Deno.test("the host that routes a LAN keeps it by a summary route, and not by half a default route", () => {
  const lostWith = (prefix: string) =>
    lost("own-lan", "172.20.0.0/16", { routes: [route(prefix)], sockets: [socket("172.20.0.9")] });
  assert.equal(lostWith("172.16.0.0/12"), "");
  assert.equal(lostWith("128.0.0.0/1"), "connection 172.20.0.9/32");
});

Deno.test("no route keeps a machine of the service range, and a Service is no machine", () => {
  const cases: readonly (readonly [Partial<UseSight>, string])[] = [
    [{ routes: [route("10.100.0.0/16")] }, "route 10.100.0.0/16"],
    [{ sockets: [socket("10.100.7.20")] }, "connection 10.100.7.20/32"],
    [{ nameServers: ["10.96.0.10", "10.100.0.53"] }, "name-server 10.100.0.53/32"],
    [{ routes: [route("10.96.0.0/12"), route("10.0.0.0/8"), route("10.96.0.1/32", "local")] }, ""],
    [{ sockets: [socket("10.96.0.1")], flows: [flow(OWN, "10.96.0.1", "192.0.2.2")] }, ""],
  ];
  for (const [seen, expected] of cases) {
    assert.equal(lost("service-range", "10.96.0.0/12", seen), expected);
  }
});

Deno.test("a connection is read from the kernel's list, and a listener is not", async () => {
  using listener = Deno.listen({ hostname: "127.0.7.1", port: 0 });
  const isListed = () =>
    parseSockets(Deno.readTextFileSync("/proc/thread-self/net/tcp"))
      .filter(({ local }) => `${local}` === "127.0.7.1").map(({ remote }) => `${remote}`);
  assert(!isListed().includes("0.0.0.0"));
  using client = await Deno.connect(listener.addr);
  using _accepted = await listener.accept();
  assert(isListed().includes(client.localAddr.hostname));
});

Deno.test("a subnet may lie in Docker's default bridge only while that has no container", () => {
  const inBridge = (name: string, ports: readonly object[]) =>
    lost("subnet", "172.17.0.0/24", {
      links: [
        { index: 2, name: "eth0", alias: null, master: null },
        { index: 3, name, alias: null, master: null, info: { kind: "bridge" } },
        ...ports,
      ],
      routes: [{ ...route("172.17.0.0/16"), nextHops: [{ index: 3 }] }],
    });
  const container = { index: 4, name: "veth0", alias: null, master: 3, info: { kind: "veth" } };
  assert.equal(inBridge("docker0", []), "");
  assert.equal(inBridge("docker0", [container]), "route 172.17.0.0/16");
  assert.equal(inBridge("br-5f0c", []), "route 172.17.0.0/16");
});
