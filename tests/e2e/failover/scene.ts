/**
 * Two hosts that route one LAN and have a replica each, and a client on a third.
 *
 * @module
 */
import assert from "node:assert/strict";
import { ClusterHost } from "../../lab/cluster/cluster.ts";
import { serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { greeting } from "../host_interface/scene.ts";

export const LAN = "192.168.77.0/24";
export const PRINTER = "192.168.77.20";

/** Sets it up on the network `shop`. */
export async function failoverScene(
  lab: TestLab,
  manager: ClusterHost,
  routers: readonly ClusterHost[],
  home: ClusterHost,
) {
  const underlay = (script: string) => lab.underlay.exec("sh", "-ec", script);
  await underlay("ip link add printers up type bridge forward_delay 0");
  await serve(
    new ClusterHost(await lab.addHost("printer", { address: `${PRINTER}/24`, bridge: "printers" })),
  );
  const client = await home.addWorkload("client", ["shop"], { name: "client" });
  const replicas = new Map<ClusterHost, string>();
  const addressOf = (host: ClusterHost) => `192.168.77.${routers.indexOf(host) + 1}`;
  for (const host of routers) {
    await underlay(
      `ip link add lan-${host.name} master printers up type veth peer name lan0 netns ${host.lab.netns}`,
    );
    await host.sh(`ip address add ${addressOf(host)}/24 dev lan0 && ip link set lan0 up`);
    await host.must("host", "attach", "shop");
    replicas.set(host, (await host.addWorkload("replica", ["shop"], { aliases: ["web"] })).ip);
    await manager.must(
      "route",
      "add",
      "shop",
      LAN,
      "--via",
      host.name,
      ...host === routers[0] ? [] : ["--standby"],
    );
  }
  const assertVia = async (host: ClusterHost) =>
    assert.equal((await greeting(client, PRINTER))?.trim(), `printer sees ${addressOf(host)}`);
  return {
    assertVia,
    goesVia: (host: ClusterHost) =>
      waitFor(`the way by ${host.name}`, () => assertVia(host).then(() => true)),
    resolvesTo: (...hosts: ClusterHost[]) =>
      waitFor(`the replicas of ${hosts.map(({ name }) => name)}`, async () => {
        const found = await client.sh(`dig +short @${client.ip.replace(/\d+$/, "1")} web`);
        assert.deepEqual(
          found.trim().split("\n").sort(),
          hosts.map((host) => replicas.get(host)).sort(),
        );
        return true;
      }),
    setLanCable: (host: ClusterHost, state: "up" | "down") =>
      underlay(`ip link set lan-${host.name} ${state}`),
    /** Waits until the client's host has captured so many replies to its echoes. */
    echoes: (count: number, device = "vxlan0") =>
      home.sh(
        `ip netns exec agent-shop timeout 60 tcpdump -Z root -qn -Q in -i ${device} -c ${count} ether src 07:41:47:50:00:02`,
      ),
  };
}
