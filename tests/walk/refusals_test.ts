// needs: root vxlan nft
import assert from "node:assert/strict";
import { withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { arriving, digits, ipv4, ipv6 } from "../lab/traffic/false_frames.ts";
import { unexplainedRefusals, watchRefusals } from "./refusals.ts";

Deno.test("the walk excuses the refused frames of a moved address, and no others of that host", () =>
  withCluster(2, async ({ hosts: [one, two] }) => {
    const { vni } = await one.createNetwork("shop", { ipv6: true });
    const [moved, other] = [
      await one.addWorkload("a", ["shop"]),
      await one.addWorkload("b", ["shop"]),
    ];
    const own = await two.addWorkload("c", ["shop"]);
    await waitFor("a reply", () => own.reaches(other.ip));
    const ip6Of = (workload) => workload.attachment.interfaces[0].ip6;
    const header = digits(other.mac) + digits(own.mac);
    const send = async (...packets) => {
      const frames = Object.fromEntries(packets.map((packet, at) => [at, header + packet]));
      const way = { host: two, network: "shop", device: "vxlan0" };
      assert.deepEqual(await arriving(way, other, frames, header + ipv4(own.ip, other.ip)), []);
    };
    const movesOf = ({ address: sender }, ...addresses) =>
      addresses.map((address) => ({ address, sender }));
    const refused = (count) => [`host1 has refused ${count} of ${two.address} . ${vni}`];

    await watchRefusals(one);
    await send(ipv4(moved.ip, other.ip), ipv6(ip6Of(moved), ip6Of(other)));
    const moves = movesOf(two, moved.ip, ip6Of(moved));
    assert.deepEqual(await unexplainedRefusals(one, moves), []);
    assert.deepEqual(await unexplainedRefusals(one, []), refused(2));
    assert.deepEqual(await unexplainedRefusals(one, movesOf(one, moved.ip)), refused(2));
    assert.deepEqual(await unexplainedRefusals(one, movesOf(two, own.ip)), refused(2));

    await send(ipv4(other.ip, other.ip));
    assert.deepEqual(await unexplainedRefusals(one, moves), refused(1));
    await watchRefusals(one);
    assert.deepEqual(await unexplainedRefusals(one, []), []);
  }));
