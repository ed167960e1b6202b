// needs: root vxlan nft
import assert from "node:assert/strict";
import type { NodeView } from "../../src/protocol/schema/mod.ts";
import {
  Cluster,
  type ClusterHost,
  RUN_DIR,
  STATE_DIR,
  withHosts,
} from "../lab/cluster/cluster.ts";
import { managerOf, voters } from "../lab/cluster/managers.ts";
import {
  allReach,
  arrives,
  cloneDisk,
  complains,
  populate,
  setAddresses,
} from "../lab/cluster/moves.ts";

/** Starts a copy that has the boot id and the boot key of the original, as a copy with its memory has. */
async function startCopy(
  original: ClusterHost,
  copy: ClusterHost,
  mac: "own" | "same",
): Promise<void> {
  await original.sh(`kill -STOP ${original.agentPid()}`);
  await cloneDisk(original, copy);
  await original.sh(`kill -CONT ${original.agentPid()}`);
  Deno.mkdirSync(copy.lab.path(RUN_DIR), { recursive: true });
  for (const name of ["boot.id", "boot.key", "journal"]) {
    Deno.copyFileSync(original.lab.path(`${RUN_DIR}/${name}`), copy.lab.path(`${RUN_DIR}/${name}`));
  }
  if (mac === "same") {
    // One link cannot have a MAC address twice. So the copy's record gets the address that its interface has.
    const theirs = (await original.sh("cat /sys/class/net/eth0/address")).trim();
    await copy.sh(`sed -i s/${theirs}/$(cat /sys/class/net/eth0/address)/ ${STATE_DIR}/node.json`);
  }
  copy.startAgent();
}

for (const managers of [1, 2]) {
  Deno.test(`copies with an equal boot id are refused where ${managers} of 2 hosts are managers`, (t) =>
    withHosts(3, async (_lab, [one, two, copy]) => {
      assert(one !== undefined && two !== undefined && copy !== undefined);
      await Cluster.form([one, two], { managers });
      await voters([one, two], managers);
      const workloads = await populate([one, two]);
      const members = async () =>
        (await one.list<NodeView>("nodes")).map((
          { hostname, vtepAddress },
        ) => [hostname, vtepAddress]);
      const before = await members();
      for (const mac of ["own", "same"] as const) {
        for (const original of managers === 1 ? [one, two] : [two]) {
          assert(
            await t.step(`${original.name}, with the ${mac} MAC address`, async () => {
              await startCopy(original, copy, mac);
              const named = new RegExp(
                `Two machines run as ${original.name}.* 192.0.2.3 is refused`,
              );
              assert.equal((await complains(copy, named)).manager, null);
              await complains(original, named);
              assert.match(await one.must("node", "ls"), named);
              assert.match(
                (await copy.agent("advertise", copy.address)).stderr,
                /agent leave --force/,
              );
              await copy.must("leave", "--force");
              assert.doesNotMatch(original.log(1000), /copied-or-restored/);
              assert.deepEqual(await members(), before);
              await allReach(workloads);
            }),
          );
        }
      }
    }));
}

Deno.test("a copy of a manager replaces the original only when a person says so", () =>
  withHosts(3, async (_lab, [one, two, copy]) => {
    assert(one !== undefined && two !== undefined && copy !== undefined);
    await Cluster.form([one, two]);
    await one.killAgent();
    await cloneDisk(one, copy);
    copy.startAgent();
    await complains(copy, /If not, run `agent advertise 192.0.2.3`/);
    assert.equal(await managerOf(copy), null);
    await copy.must("advertise", copy.address);
    await arrives(copy, copy.address);
    assert.equal((await two.ready()).leaderAddress, "192.0.2.3:7443");
  }));

Deno.test("the original returns after a copy with its address has taken its place", () =>
  withHosts(3, async (_lab, [one, two, copy]) => {
    assert(one !== undefined && two !== undefined && copy !== undefined);
    await Cluster.form([one, two]);
    const workloads = await populate([one, two]);
    const handOver = async (from: ClusterHost, to: ClusterHost) => {
      await from.sh("ip address flush dev eth0");
      await setAddresses(to, two.address);
      await to.restartAgent();
    };
    await two.killAgent();
    await cloneDisk(two, copy);
    await copy.sh(`cat /proc/sys/kernel/random/uuid >/run/boot_id
      mount --bind /run/boot_id /proc/sys/kernel/random/boot_id; ip netns add w`);
    await handOver(two, copy);
    await copy.killAgent();
    await copy.must("leave", "--force");
    await handOver(copy, two);
    await allReach(workloads);
  }));
