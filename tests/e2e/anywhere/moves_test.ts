// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import type { NodeView } from "../../../src/protocol/schema/mod.ts";
import { allReach, populate } from "../../lab/cluster/moves.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { doctorFinds, follow, isWell } from "../../lab/sites/doctor.ts";
import { leaksIn } from "../../lab/sites/wire.ts";
import { withWorld } from "../../lab/sites/world.ts";
import { MARKER_HEX } from "../../lab/traffic/pinger.ts";

Deno.test("a laptop sends nothing plain from a place that its site has not reached", (t) =>
  withWorld({
    office: { nat: "masquerade", hosts: 2, lan: "192.168.7" },
    cafe: { nat: "masquerade", hosts: 0 },
    hotel: { nat: "masquerade", hosts: 0, lan: "192.168.9" },
  }, async (world) => {
    const { manager } = world;
    const [office, laptop] = [world.site("office"), world.host("office2")];
    await office.forwardPort(manager, "tcp", 7443);
    await office.forwardPort(manager, "udp", 19998);
    await world.form();
    const workloads = await populate(world.hosts);
    const [server, client] = workloads;
    assert(server && client);
    await allReach(workloads);
    const node = () => manager.socket.get<NodeView>("/v1/nodes/office2");
    const isAt = async (address: string) => {
      await waitFor(
        "the leader to have the address",
        async () => (await node()).vtepAddress === address,
      );
      await allReach(workloads);
    };
    const sendMarked = () => client.tries(`ping -c 5 -i 0.2 -W 1 -p ${MARKER_HEX} ${server.ip}`);

    await t.step("a new address on its LAN needs no command", async () => {
      await isAt(await office.renumberHost(laptop));
    });

    await using wire = await world.watch();
    await t.step("in a café it is silent, until the command of the doctor has run", async () => {
      const { vtepAddress } = await node();
      const address = await world.site("cafe").takeIn(laptop);
      await waitFor(
        "the leader to hear of the move",
        async () => (await node()).controlAddress === `${address}:7443`,
      );
      const words = /office1 of the site default cannot reach .* `(agent node update office2 .*?)`/;
      await doctorFinds(laptop, words);
      const { text } = await doctorFinds(manager, words);
      await sendMarked();
      assert.deepEqual(leaksIn(await wire.packets()), []);
      assert.equal((await node()).vtepAddress, vtepAddress);
      await follow(manager, words.exec(text)?.[1] ?? "");
      await isAt(address);
      await waitFor("the laptop to be well", () => isWell(laptop));
    });

    await t.step("a person cannot put it back into the office's site", async () => {
      const { status, stderr } = await manager.agent(
        "node",
        "update",
        "office2",
        "--site",
        "default",
      );
      assert.notEqual(status, 0);
      assert.match(stderr, /office1 of the site default cannot reach/);
      assert.equal((await node()).site, "office2");
    });

    await t.step("with a new MAC address it is the same machine", async () => {
      await isAt(await world.site("hotel").takeIn(laptop, { mac: "02:5a:11:22:33:44" }));
      await sendMarked();
      await wire.assertSealed({ atLeast: 5 });
    });

    await t.step("back in the office, it may come into that site", async () => {
      await isAt(await office.takeIn(laptop));
      await manager.must("node", "update", "office2", "--site", "default");
      await waitFor(
        "the laptop to know its site",
        async () => [undefined, "default"].includes((await laptop.ready()).site),
      );
      await allReach(workloads);
    });
  }));
