/**
 * The guest's program of `bench cost`, on a CPU with AES instructions.
 *
 * @module
 */
import { GUEST_REPORT } from "../../../scripts/guests/stock_machine.ts";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { forgeryArrives } from "./forgery.ts";
import { Rivals } from "./rivals.ts";
import { type Costs, measure, populate, rotate, wire } from "./wiring.ts";

await withHosts(5, async (lab, hosts) => {
  await wire(lab, hosts);
  const rows: Record<string, Costs> = {};
  const rivals = await Rivals.open(hosts.slice(3));
  await rivals.bare();
  rows["no overlay"] = await measure(lab, rivals.ends);
  await rivals.wireGuard();
  rows["WireGuard"] = await measure(lab, rivals.ends);
  await rivals.withNebula(async (version) => {
    rows[`Nebula ${version}`] = await measure(lab, rivals.ends);
  });

  const members = hosts.slice(0, 3);
  const { manager } = await Cluster.form(members);
  const ends = await populate(members);
  const [first, second, third] = ends;
  rows["one site"] = await measure(lab, [first, second], members);

  const forgeries: Record<string, boolean> = {};
  const forge = async (when: string) => {
    forgeries[`TCP ${when}`] = await forgeryArrives(lab, ends, "tcp");
    forgeries[`UDP ${when}`] = await forgeryArrives(lab, ends, "udp");
    await second.host.sh("ethtool -K eth0 rx-udp-gro-forwarding on");
    forgeries[`UDP ${when}, rx-udp-gro-forwarding`] = await forgeryArrives(lab, ends, "udp");
    await second.host.sh("ethtool -K eth0 rx-udp-gro-forwarding off");
  };
  await forge("without the module");
  await manager.sh("modprobe esp4_offload");
  await forge("with esp4_offload");
  await manager.sh("modprobe --remove esp4_offload");

  await manager.must("node", "update", third.host.name, "--new-site", "branch");
  await waitFor("the far side", () => manager.sh("ip -n agent_far xfrm policy | grep spi"));
  await rotate(manager);
  rows["one site of several"] = await measure(lab, [first, second], members);
  rows["between sites"] = await measure(lab, [first, third], members);

  await manager.sh("modprobe esp4_offload");
  await rotate(manager);
  rows["one site of several, esp4_offload"] = await measure(lab, [first, second], members);
  rows["between sites, esp4_offload"] = await measure(lab, [first, third], members);
  Deno.writeTextFileSync(
    GUEST_REPORT,
    JSON.stringify({ kernel: Deno.osRelease(), rows, forgeries }),
  );
});
