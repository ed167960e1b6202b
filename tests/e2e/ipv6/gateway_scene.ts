/**
 * Two members and a host outside of the cluster, which is also their IPv6 router.
 *
 * @module
 */
import assert from "node:assert/strict";
import { IpAddress } from "../../../src/base/mod.ts";
import { openNamespace, PacketSocket } from "../../../src/lib/sys/mod.ts";
import type { PublishRequest } from "../../../src/model/mod.ts";
import { Cluster, type ClusterHost, withHosts, type Workload } from "../../lab/cluster/cluster.ts";
import { ask, echo, hold, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { greeter } from "../../lab/greeter.ts";
import { Capture } from "../../lab/traffic/capture.ts";

export interface Scene {
  /** The manager. It has no workloads. */
  readonly entry: ClusterHost;
  readonly host: ClusterHost;
  readonly outside: ClusterHost;
}

/** An address of the outside host that the others reach only by their default route. */
export const BEYOND = "2001:db8:99::1";

/** A host's address on the underlay. */
export const ip6Of = ({ address }: ClusterHost): string => `2001:db8::${address.split(".")[3]}`;

/** Gives a host its address of {@linkcode ip6Of}. */
export async function addIpv6(host: ClusterHost): Promise<void> {
  await host.sh(`ip address add ${ip6Of(host)}/64 dev eth0 nodad`);
}

export function withScene(test: (scene: Scene) => Promise<void>): Promise<void> {
  return withHosts(3, async (_, [entry, host, outside]) => {
    assert(entry !== undefined && host !== undefined && outside !== undefined);
    await Cluster.form([entry, host]);
    await Promise.all([entry, host, outside].map(addIpv6));
    // A neighbour that says it is no router loses its routes.
    await outside.sh(`sysctl -qw net.ipv6.conf.eth0.forwarding=1
      ip address add fe80::99/64 dev eth0 nodad; ip address add ${BEYOND}/128 dev lo`);
    await Promise.all([serve(outside, "::"), hearsRouter({ entry, host, outside }, 61)]);
    await test({ entry, host, outside });
  });
}

/** Resolves when the host has its default route from a router advertisement. `hopLimit` tells it from earlier ones. */
async function hearsRouter({ host, outside }: Scene, hopLimit: number): Promise<void> {
  const index = Number(await outside.sh("cat /sys/class/net/eth0/ifindex"));
  using namespace = openNamespace(outside.lab.netns);
  const socket = new PacketSocket(namespace);
  try {
    await waitFor("the host to hear its router", async () => {
      socket.send(index, routerAdvertisement(hopLimit));
      return (await defaultRoute(host)).includes(`hoplimit ${hopLimit} `);
    });
  } finally {
    socket.close();
  }
}

const defaultRoute = (host: ClusterHost) => host.sh("ip -6 route show default proto ra");

/** From fe80::99 to all nodes: RFC 4861, section 4.2. */
function routerAdvertisement(hopLimit: number): Uint8Array {
  const addresses = ["fe80::99", "ff02::1"].flatMap((one) => [...IpAddress.parse(one).toBytes()]);
  const message = [134, 0, 0, 0, hopLimit, 0, 0x1c, 0x20, ...new Uint8Array(8)];
  const sum = [...addresses, 0, message.length, 0, 58, ...message]
    .reduce((total, byte, at) => total + (at % 2 === 0 ? byte << 8 : byte), 0);
  const checksum = 0xffff - sum % 0xffff;
  message.splice(2, 2, checksum >> 8, checksum & 0xff);
  const ethernet = [0x33, 0x33, 0, 0, 0, 1, 2, 0, 0, 0, 0, 0x99, 0x86, 0xdd];
  return Uint8Array.of(
    ...ethernet,
    0x60,
    0,
    0,
    0,
    0,
    message.length,
    58,
    255,
    ...addresses,
    ...message,
  );
}

/** Its address on its first network. */
export async function ip6In(workload: Workload): Promise<string> {
  const listed = await workload.sh("ip -6 -o address show dev eth0 scope global");
  return /inet6 ([^/]+)/.exec(listed)?.[1] ?? assert.fail(`${workload.name} has no IPv6 address`);
}

/** Ports of every host for IPv6 clients alone: the first leads to `serve`, the next to `echo`. */
export function ingressAt(first: number): readonly PublishRequest[] {
  return (["tcp", "udp"] as const).flatMap((protocol) =>
    [80, 7].map((
      port,
      at,
    ) => ({ mode: "ingress", protocol, hostAddress: "::", hostPort: first + at, port } as const))
  );
}

export async function isSettled(...hosts: readonly ClusterHost[]): Promise<void> {
  for (const host of hosts) {
    await waitFor(`${host.name} to have nothing to do`, async () => {
      assert.deepEqual(await host.plan(), []);
      return true;
    });
  }
}

/** The workload reaches the outside with its host's address. The host forwards no other packets. */
export async function leadsOut(scene: Scene, web: Workload): Promise<void> {
  const { entry, host, outside } = scene;
  const wire = await Capture.start({ host: host.lab, device: "eth0", filter: "ip6" });
  const seen = `${outside.name} sees ${ip6Of(host)}`;
  assert.equal(await waitFor("the way out", () => ask(web, BEYOND)), seen);
  assert.equal(
    await waitFor("the way out for UDP", () => ask(web, ip6Of(outside), 80, "udp")),
    seen,
  );
  await hearsRouter(scene, 62);

  await entry.sh(`ip route add ${BEYOND} via ${ip6Of(host)}`);
  await entry.lab.output(["ping", "-c1", "-W0.1", BEYOND]);
  await entry.sh(`ip route del ${BEYOND}; ping -c1 -W30 ${ip6Of(host)}`);
  await wire.sees(/echo reply/);
  await wire.end();
  const passing = await wire.packets(`src ${ip6Of(entry)} and dst ${BEYOND}`);
  assert.equal(passing.length, 1, "a neighbour's packet comes in, and does not go on");
  assert.deepEqual(
    await wire.packets("net fd00::/8"),
    [],
    "no address of a network or of the gateway",
  );
}

/** Each host leads IPv6 clients to a workload of `host`. @returns the workload */
export async function leadsIn(
  { entry, host, outside }: Scene,
  { network, first, isRelayed }: {
    readonly network: string;
    readonly first: number;
    readonly isRelayed: boolean;
  },
): Promise<Workload> {
  const name = `at${first}`;
  const workload = await host.addWorkload(name, [network], { publish: ingressAt(first) });
  const listening = isRelayed ? "0.0.0.0" : "::";
  await Promise.all([serve(workload, listening), echo(workload, listening)]);
  const seen = `${name} sees ${isRelayed ? "169.254.71.1" : ip6Of(outside)}`;
  for (const one of [host, entry]) {
    assert.equal(
      await waitFor(`the port at ${one.name}`, () => ask(outside, ip6Of(one), first)),
      seen,
    );
    assert.equal(
      await waitFor(`UDP at ${one.name}`, () => ask(outside, ip6Of(one), first, "udp")),
      seen,
    );
    assert.equal(await ask(outside, one.address, first), null, "nobody has asked for IPv4");
  }
  await isSettled(entry, host);
  return workload;
}

/** TCP of full size and a datagram of several fragments come back from `echo`. */
export async function carriesLarge(
  from: ClusterHost,
  address: string,
  port: number,
): Promise<void> {
  await (await hold(from, address, port))();
  // The first datagram that is too large for the tunnel teaches its sender, in each direction.
  await waitFor(
    "a large datagram",
    async () => (await from.lab.exec(...greeter("bounce", address, port))).trim() === "4000",
  );
}
