import assert from "node:assert/strict";
import { grownCounters, readCounters, readListeners } from "./net_files.ts";

const from = (files: Record<string, string>) => (name: string) => files[name] ?? null;

Deno.test("only counters of lost packets are shown, those of IPsec first", () => {
  const at = (count: number) =>
    readCounters(from({
      snmp: `Ip: InReceives OutNoRoutes\nIp: ${count} ${count}\nUdp: NoPorts\nUdp: 4\n`,
      snmp6: `Ip6InReceives \t${count}\nUdp6NoPorts \t${2 * count}\n`,
      xfrm_stat: `XfrmInNoStates \t${count}\n`,
      dev: `Inter-|\n face |\n  eth0: 1 2 3 4 5 6 7 8 9 10 11 ${count} 0 0 0 0\n`,
    }));
  assert.deepEqual(grownCounters(at(1), at(4)).map(({ name, packets }) => `${name} ${packets}`), [
    "XfrmInNoStates 3",
    "IpOutNoRoutes 3",
    "Udp6NoPorts 6",
    "eth0/tx_dropped 3",
  ]);
});

Deno.test("listeners are the sockets that wait on the port, and no connection", () => {
  const none = "0".repeat(32);
  const read = from({
    tcp: [
      "  sl  local_address rem_address   st",
      "   0: 0100007F:1538 00000000:0000 0A 0",
      "   1: 00000000:0050 00000000:0000 0A 0",
      "   2: 0300400A:1538 0200400A:9C40 01 0",
    ].join("\n"),
    tcp6: `   0: ${"0".repeat(24)}01000000:1538 ${none}:0000 0A 0\n` +
      `   1: ${"0".repeat(16)}FFFF00000900400A:1538 ${none}:0000 0A 0\n`,
  });
  assert.deepEqual(readListeners(read, "tcp", 5432), ["127.0.0.1", "::1", "10.64.0.9"]);
  assert.deepEqual(readListeners(read, "udp", 5432), []);
});
