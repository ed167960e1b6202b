// needs: root nft
/** The table for Docker's bridge, with a bridge that is made by hand, so that it also runs in guests without Docker. */
import assert from "node:assert/strict";
import { IpAddress, Slicer } from "../../src/base/mod.ts";
import { MachineHost, MachineWorkloads } from "../../src/host/machine/mod.ts";
import { Counters } from "../../src/kernel/connections/counters.ts";
import { openNamespace, systemClock, Watcher } from "../../src/lib/sys/mod.ts";
import { withHosts } from "../lab/cluster/cluster.ts";

Deno.test("Docker's bridge counts egress and published ports by the container's own address", () =>
  withHosts(2, async (_, [host, outside]) => {
    await host.sh(`set -e
      ip link add gwbridge up type bridge; ip address add 172.18.0.1/16 dev gwbridge
      echo 1 >/proc/sys/net/ipv4/ip_forward
      for n in 2 3; do
        ip netns add c$n; ip link add port$n master gwbridge up type veth peer name eth0 netns c$n
        ip -n c$n address add 172.18.0.$n/16 dev eth0; ip -n c$n link set eth0 up; ip -n c$n route add default via 172.18.0.1
      done
      nft 'table ip nat {
        chain a { type nat hook prerouting priority -100; iifname eth0 tcp dport 8081 dnat to 172.18.0.2:80; }
        chain b { type nat hook postrouting priority 100; oifname eth0 masquerade; }
        chain c { type nat hook output priority -100; fib daddr type local tcp dport 8081 dnat to 172.18.0.2:80; }; }'`);
    const watcher = new Watcher();
    let period = 0;
    const counters = new Counters({
      host: new MachineHost(watcher, new MachineWorkloads(watcher)),
      slicer: new Slicer(systemClock),
      newPeriod: () => ++period,
      onNews() {},
    }, openNamespace(host.lab.netns));
    try {
      const exempt = [IpAddress.parse("172.18.0.3")];
      const plan = { scope: { place: "host", bridge: "gwbridge", exempt }, versions: [4, 6] };
      await counters.set("inet", plan);
      const listing = await host.sh("nft list table inet agent_connections");
      assert.deepEqual(listing.match(/(?<=type filter hook )\w+(?= .*policy accept;)/g), [
        "forward",
        "input",
        "output",
      ]);
      // Nothing listens, so each is one SYN and one reset.
      const knock = (address, port) => `bash -c '! : 2>/dev/null </dev/tcp/${address}/${port}'`;
      for (const name of ["c2", "c3"]) {
        await host.sh(`ip netns exec ${name} ${knock(outside.address, 9000)}`);
      }
      await outside.sh(knock(host.address, 8081));
      const [{ tallies }] = await counters.turn(plan);
      assert.deepEqual(tallies.map((one) => Object.values(one).join(" ")).sort(), [
        `172.18.0.2 ${outside.address} 6 9000 1 60 1 40 1`,
        `${outside.address} 172.18.0.2 6 80 1 60 1 40 1`,
      ]);
      // The host itself calls the published port, the container's own address, and a port of its own.
      await host.sh(knock(host.address, 8081));
      await host.sh(knock("172.18.0.2", 81));
      await host.sh(knock(host.address, 8082));
      // Multicast and broadcast are not counted in either direction.
      for (const group of ["224.0.0.251", "255.255.255.255"]) {
        for (const [prefix, device] of [["", "gwbridge"], ["ip netns exec c2", "eth0"]]) {
          await host.sh(
            `${prefix} ping -b -c 1 -W 0.01 -I ${device} ${group} 2>&1 | grep -q '1 packets transmitted'`,
          );
        }
      }
      const [own] = await counters.turn(plan);
      assert.deepEqual(
        own.tallies.map((one) => Object.values(one).join(" ")).sort(),
        [
          "172.18.0.1 172.18.0.2 6 81 1 60 1 40 1",
          `${host.address} 172.18.0.2 6 80 1 60 1 40 1`,
        ].sort(),
      );
      assert.deepEqual((await counters.turn(plan)).map((one) => one.tallies), [[]]);
      await host.sh("nft list table inet agent_connections | unshare -n nft -f -");
      counters.readAgain();
      assert.deepEqual(await counters.preview(plan), []);
    } finally {
      counters.close();
      await watcher.close();
    }
  }));
