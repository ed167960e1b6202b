/**
 * Four hosts in two sites. Root on `cloud2` sends with the addresses of `cloud3`, to `cloud1` in its own site and to `home1`.
 *
 * @module
 */
import type { Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { Layout, World } from "../../lab/sites/world.ts";
import {
  arriving,
  digits,
  ipv4,
  ipv6,
  linkLocal,
  type VxlanDevice,
} from "../../lab/traffic/false_frames.ts";

export const LAYOUT: Layout = {
  cloud: { nat: "one-to-one", hosts: 3 },
  home: { nat: "masquerade" },
};

export type Scene = Awaited<ReturnType<typeof populate>>;

/** A VXLAN device keeps ARP and neighbour solicitations to itself. So such frames get their real types after it. */
const DISGUISE = `nft 'table ip disguise { chain out { type filter hook output priority 0;
  udp dport 19999-28191 @th,224,16 0x88b7 @th,224,16 set 0x806;
  udp dport 19999-28191 @th,224,16 0x88b8 @th,224,16 set 0x86dd; }; }'`;

/** `vault` is encrypted, and has IPv6, multicast, spares, routes and a service. `pods` is plain. */
export async function populate(world: World) {
  const [one, two, three, home] = world.hosts;
  const list = async (path: string) => (await one.socket.get(`/v1/${path}`)).items;
  await one.must(..."network create vault --encrypted --ipv6 --multicast --spare 1".split(" "));
  await one.must("network", "create", "pods", "--kubernetes");
  const vault = await one.socket.get("/v1/networks/vault");
  const add = (host, name: string, network = "vault"): Promise<Workload> =>
    host.addWorkload(name, [network], { name });
  const [near, rogue] = [await add(one, "near"), await add(two, "rogue")];
  const [trusted, far] = [await add(three, "trusted"), await add(home, "far")];
  const nearPlain = await add(one, "near2", "pods");
  const roguePlain = await add(two, "rogue2", "pods");
  const farPlain = await add(home, "far2", "pods");
  const [ownKept, otherKept] = [await add(two, "kept2"), await add(three, "kept3")];
  for (const kept of [ownKept, otherKept]) await kept.detach();
  for (const host of [two, three]) {
    await host.socket.request("PUT", "/v1/self/interfaces/pods", { hasPods: true });
  }
  for (
    const route of [
      { prefix: "172.20.0.0/16", via: "trusted" },
      { prefix: "172.21.0.0/20", via: "trusted" },
      { prefix: "172.21.0.0/20", via: "rogue", standby: true },
    ]
  ) await one.socket.post("/v1/networks/vault/routes", route);
  const service = await one.socket.post("/v1/networks/vault/services", {
    name: "trusted",
    ports: [{ port: 80 }],
  });
  const spares = await waitFor("a spare on each host", async () => {
    const found = (await list("endpoints")).filter(({ isSpare }) => isSpare);
    return found.length === world.hosts.length && found;
  });
  const [nodes, routes] = [await list("nodes"), await list("routes")];
  const isOn = (host) => ({ nodeId }) =>
    nodes.find(({ id }) => id === nodeId).hostname === host.name;
  await Promise.all(world.hosts.map((host) => host.ready()));
  for (const [from, to] of [[rogue, near], [rogue, far], [trusted, far], [roguePlain, farPlain]]) {
    await waitFor(`${from.name} to reach ${to.name}`, () => from.reaches(to.ip));
  }
  await two.sh(`${DISGUISE}; ip netns exec agent_far ${DISGUISE}`);
  return {
    ...{ world, vault, service, near, rogue, trusted, far, ownKept, otherKept },
    ...{ nearPlain, roguePlain, farPlain },
    spareOn: (host): string => spares.find(isOn(host)).ip,
    podOn: (host): string =>
      routes.filter(({ kind }) => kind === "pods").find(isOn(host)).prefix.replace("0/24", "9"),
  };
}

/** The device by which the rogue host reaches a workload. */
export function wayTo(scene: Scene, to: Workload): VxlanDevice {
  return {
    host: scene.rogue.host,
    network: [scene.nearPlain, scene.farPlain].includes(to) ? "pods" : "vault",
    device: to.host === scene.far.host ? "vxlan1" : "vxlan0",
  };
}

/**
 * Whole frames for a workload, by their kind. The first word says what becomes of it: `own` and `free` ones arrive, `false` ones
 * count against their sender, and `dropped` ones do not.
 */
export function framesTo(scene: Scene, to: Workload): Record<string, string> {
  const { rogue, roguePlain, trusted, podOn } = scene;
  const from = (ip: string) => ipv4(ip, to.ip);
  const packets = wayTo(scene, to).network === "vault" ? vaultPackets(scene, to) : {
    "own IPv4": from(roguePlain.ip),
    "own pod": from(podOn(rogue.host)),
    "false pod": from(podOn(trusted.host)),
    "false address of its other network": from(rogue.ip),
    "dropped IPv6": ipv6(linkLocal(roguePlain.mac), "ff02::1"),
  };
  return Object.fromEntries(
    Object.entries(packets).map((
      [kind, rest],
    ) => [kind, digits(to.mac) + digits(rogue.mac) + rest]),
  );
}

function vaultPackets(scene: Scene, to: Workload): Record<string, string> {
  const { vault, service, rogue, trusted, near, far, ownKept, otherKept, spareOn } = scene;
  const at = (last: number): string => vault.subnet.replace("0/24", last);
  const six = (ip: string): string =>
    vault.subnet6.replace("/64", (+ip.split(".")[3]).toString(16));
  const from = (ip: string) => ipv4(ip, to.ip);
  const from6 = (ip: string, ...rest: string[]) => ipv6(ip, six(to.ip), ...rest);
  const advertisement = `8800000020000000${digits(six(trusted.ip))}`;
  const solicitation = `8700000000000000${digits(six(to.ip))}`;
  const arp = `0001080006040002${[rogue.mac, trusted.ip, to.mac, to.ip].map(digits).join("")}`;
  return {
    "own IPv4": from(rogue.ip),
    "own IPv6": from6(six(rogue.ip)),
    "own link-local": from6(linkLocal(rogue.mac)),
    "own advertisement": from6(six(rogue.ip), "3a", `8800000020000000${digits(six(rogue.ip))}`),
    "own route as a standby": from("172.21.3.9"),
    "own kept endpoint": from(ownKept.ip),
    "own spare": from(spareOn(rogue.host)),
    "free IPv4": from(at(200)),
    "free IPv6": from6(six(at(200))),
    "free link-local": from6("fe80::200"),
    "false IPv4": from(trusted.ip),
    "false IPv6": from6(six(trusted.ip)),
    "false link-local": from6(linkLocal(trusted.mac)),
    "false address of the other site": from((to === far ? near : far).ip),
    "false route": from("172.20.0.9"),
    "false kept endpoint": from(otherKept.ip),
    "false kept endpoint in IPv6": from6(six(otherKept.ip)),
    "false spare": from(spareOn(trusted.host)),
    "false neighbour of the receiver": from(spareOn(to.host)),
    "false name server": from(at(1)),
    "false name server in IPv6": from6(six(at(1))),
    "false virtual IP": from(service.ip),
    "false virtual IP in IPv6": from6(six(service.ip)),
    "false stranger": from("198.51.100.7"),
    "false stranger in IPv6": from6("2001:db8::7"),
    "false ARP": `88b7${arp}`,
    "false VLAN": `81000000${from(trusted.ip)}`,
    "false advertisement behind options": from6(
      six(rogue.ip),
      "3c",
      `3a00010400000000${advertisement}`,
    ),
    "false advertisement in a fragment": from6(
      six(rogue.ip),
      "2c",
      `3a00000000000001${advertisement}`,
    ),
    "dropped report of groups": from6("::", "00", "3a000502000001008f00000000000000"),
    "dropped advertisement": from6(six(rogue.ip), "3a", advertisement),
    "dropped advertisement of a router": from6(
      linkLocal(rogue.mac),
      "3a",
      "86000000400007080000000000000000",
    ),
    "dropped solicitation": from6(six(at(200)), "3a", solicitation).replace("86dd", "88b8"),
  };
}

/** Sends frames from the rogue host, and returns the kinds that a capture in the workload has. */
export function reaching(
  scene: Scene,
  to: Workload,
  frames = framesTo(scene, to),
): Promise<string[]> {
  return arriving(wayTo(scene, to), to, frames, framesTo(scene, to)["own IPv4"]);
}
