import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { DropPart } from "./drop_part.ts";
import { type Desired, portName, REMEMBERED_MS } from "../round/mod.ts";

/** `/proc/net/stat/arp_cache` of a machine with two processors, with this last figure. */
function arpCache(tableFulls: string, forcedRuns = "00000000"): string {
  return `entries  allocs   destroys hash_grows lookups  hits     res_failed rcv_probes_mcast rcv_probes_ucast periodic_gc_runs forced_gc_runs unresolved_discards table_fulls
00000016 0000069e 00004c8f 00000004   0000496a 00000131 00000000   00000000         00000000         00000000         00000000       00000000            00000002
00000016 0000475f 00000158 00000008   00006a4b 000003e1 00000003   00000000         00000000         000000a7         ${forcedRuns}       00000006            ${tableFulls}
`;
}

function withEndpoints(count: number): Desired {
  const endpoints = Array.from({ length: count }, (_, at) => ({
    id: `${at}`,
    networkId: "n",
    ip: `10.64.0.${at}`,
  }));
  return { networks: [{ id: "n", name: "shop" }], endpoints } as unknown as Desired;
}

Deno.test("a full ARP table is a fault for some minutes, unless it was before the agent's start", () => {
  const clock = new HandClock();
  let text = arpCache("00000009");
  const part = new DropPart({
    host: { readHostNetFile: () => text },
    clock,
    tablesOf: () => undefined,
  });
  const poll = () => {
    part.endRound();
    part.poll(withEndpoints(0));
    return [part.hasWork, ...part.faults().map(({ code }) => code)];
  };
  assert.deepEqual(poll(), [false]);
  text = arpCache("0000000a");
  assert.deepEqual(poll(), [true, "arp-table-full"]);
  clock.pass(REMEMBERED_MS - 1);
  assert.deepEqual(poll(), [false, "arp-table-full"]);
  clock.pass(1);
  assert.deepEqual(poll(), [true]);
});

Deno.test("an ARP table from which the kernel has to evict is named before it is full", () => {
  let text = arpCache("00000009", "0000005e");
  const host = { readHostNetFile: () => text };
  const part = new DropPart({ host, clock: new HandClock(), tablesOf: () => undefined });
  const poll = () => {
    part.poll(withEndpoints(0));
    return part.faults().map(({ code }) => code);
  };
  assert.deepEqual(poll(), []);
  text = arpCache("00000009", "0000005f");
  assert.deepEqual(poll(), ["arp-table-filling"]);
  text = arpCache("0000000a", "00000060");
  assert.deepEqual(poll(), ["arp-table-full"]);
});

Deno.test("many ports take turns, and each that drops is named", () => {
  const counted: string[] = [];
  const tables = {
    count: (port: string) => void counted.push(port),
    hasDropped: (port: string, _nowMs: number, reason: string) =>
      reason === "foreign" && port === portName("19") && counted.includes(port),
  };
  const host = { readHostNetFile: () => null };
  const part = new DropPart({ host, clock: new HandClock(), tablesOf: () => tables });
  const desired = withEndpoints(20);
  const totals = [1, 2, 3, 4].map(() => {
    part.poll(desired);
    return counted.length;
  });
  assert.deepEqual(totals, [8, 16, 20, 28]);
  assert.equal(new Set(counted).size, 20);
  assert.deepEqual(part.faults().map(({ subject }) => subject), ["10.64.0.19"]);
});

Deno.test("the table of IPv6 neighbours is watched on a host with such a network", () => {
  let text = arpCache("00000009");
  const host = { readHostNetFile: (file: string) => file === "stat/ndisc_cache" ? text : null };
  const part = new DropPart({ host, clock: new HandClock(), tablesOf: () => undefined });
  const plain = withEndpoints(0);
  const dual = {
    ...plain,
    networks: plain.networks.map((one) => ({ ...one, subnet6: "fd00::/64" })),
  };
  part.poll(dual);
  text = arpCache("0000000a");
  part.poll(plain);
  assert.deepEqual(part.faults(), []);
  part.poll(dual);
  assert.deepEqual(part.faults(), [{ code: "arp-table-full", subject: "IPv6", arguments: {} }]);
});
