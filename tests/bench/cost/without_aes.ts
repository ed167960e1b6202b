/**
 * The guest's program of `bench cost`, on a CPU without AES instructions.
 *
 * @module
 */
import assert from "node:assert/strict";
import { GUEST_REPORT } from "../../../scripts/guests/stock_machine.ts";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Rivals } from "./rivals.ts";
import { type Costs, measure, populate, rotate, wire } from "./wiring.ts";

await withHosts(4, async (lab, hosts) => {
  await wire(lab, hosts);
  const rows: Record<string, Costs> = {};
  const rivals = await Rivals.open(hosts.slice(2));
  await rivals.wireGuard();
  rows["WireGuard"] = await measure(lab, rivals.ends);

  const members = hosts.slice(0, 2);
  const { manager } = await Cluster.form(members);
  const ends = await populate(members);
  rows["one site, AES-GCM"] = await measure(lab, ends, members);

  assert.match((await manager.agent("doctor")).stdout, /has no AES instructions/);
  await manager.must("settings", "set", "cipher=auto");
  await waitFor("SAs with ChaCha20", async () => {
    await rotate(manager);
    return await manager.sh("ip xfrm state | grep chacha20");
  });
  rows["one site, ChaCha20"] = await measure(lab, ends, members);
  Deno.writeTextFileSync(GUEST_REPORT, JSON.stringify({ kernel: Deno.osRelease(), rows }));
});
