/**
 * One cluster for all steps, because an emulated host takes a minute to start. Two sites are behind NATs: a cloud with
 * two hosts, and a home with one.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { NetworkView } from "../../src/protocol/schema/mod.ts";
import type { ClusterHost, Workload } from "../lab/cluster/cluster.ts";
import type { Layout, World } from "../lab/sites/world.ts";
import { Capture } from "../lab/traffic/capture.ts";
import type { Route } from "./flows.ts";

export const LAYOUT: Layout = {
  cloud: { nat: "one-to-one", hosts: 2, ipv6: "also" },
  home: { nat: "masquerade" },
};

/** The workloads of one network: on the manager, on its neighbour, and in the other site. */
export interface Members {
  readonly network: NetworkView;
  readonly first: Workload;
  readonly near: Workload;
  readonly far: Workload;
}

/** `vault` and `shop` are encrypted, and `shop` is closed. */
export interface Scene extends Readonly<Record<"plain" | "vault" | "shop", Members>> {
  readonly world: World;
}

/** The ports of the hosts that lead to port 80 of `first`. */
export const PORTS = { ofHost: 8080, ofHostIpv6: 8086, plain: 8081, vault: 8443 } as const;

function ports(hostPort: number, more: object = {}) {
  return (["tcp", "udp"] as const).map((protocol) => ({ protocol, hostPort, port: 80, ...more }));
}

/** Makes the networks and their workloads through the API. Each command would take seconds. */
export async function populate(world: World): Promise<Scene> {
  const add = async (name: string, options: object, publish: ReturnType<typeof ports>) => {
    const network = await world.manager.createNetwork(name, options);
    const on = (host: ClusterHost, role: string, more = {}) =>
      host.addWorkload(`${name}-${role}`, [name], { name: role, ...more });
    return {
      network,
      first: await on(world.host("cloud1"), "first", { publish }),
      near: await on(world.host("cloud2"), "near"),
      far: await on(world.host("home1"), "far"),
    };
  };
  const ingress = { mode: "ingress" };
  return {
    world,
    plain: await add("plain", {}, [...ports(PORTS.ofHost), ...ports(PORTS.plain, ingress)]),
    vault: await add("vault", { encrypted: true, ipv6: true, multicast: {} }, [
      ...ports(PORTS.vault, ingress),
      ...ports(PORTS.ofHostIpv6, { hostAddress: "::" }),
    ]),
    shop: await add("shop", { encrypted: true, defaultAction: "deny" }, []),
  };
}

/** A workload's IPv6 address. */
export function ip6Of({ attachment, name }: Workload): string {
  return attachment.interfaces[0].ip6 ?? assert.fail(`${name} has IPv6`);
}

/** The routes to `first` from the two other workloads. */
export function routesOf({ first: to, near, far }: Members, ip = to.ip, port = 5000): Route[] {
  return [near, far].map((from) => ({ from, to, ip, port }));
}

/**
 * Asserts that the packets of `action` leave the manager and cross the internet only in ESP. On the manager's cable, the
 * agents' checks of the plain network are the only other UDP that may have a port of VXLAN.
 */
export async function onlyInEsp({ world }: Scene, action: () => Promise<void>): Promise<void> {
  const { manager } = world;
  await using wire = await world.watch();
  const cable = await Capture.start({ host: manager.lab, device: "eth0" });
  await action();
  await manager.sh(`ping -c 1 ${world.host("cloud2").address}`);
  await cable.sees(/echo reply/);
  const bare =
    "udp portrange 20000-28191 or (udp port 19999 and udp[28:2] = 0x0800) or icmp[0] = 3";
  assert.deepEqual(await cable.stop(bare), []);
  assert.notDeepEqual(await cable.packets("esp"), []);
  await wire.assertSealed({ atLeast: 1 });
}
