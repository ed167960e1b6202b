// needs: root vxlan nft
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { allReach, arrives, complains, populate } from "../../lab/cluster/moves.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { MARKER_HEX } from "../../lab/traffic/pinger.ts";

const CAFE_ROUTER = "2001:db8:cafe::1";

Deno.test("a laptop with an IPv6 underlay sends nothing plain from an address that it has lost", (t) =>
  withHosts(3, async (_lab, [office, laptop, router]) => {
    const setAddress = (host: typeof office, address: string) =>
      host.sh(`ip -4 address flush dev eth0; ip -6 address flush dev eth0 scope global
        ip -6 route flush default; ip address add ${address}/64 dev eth0 nodad`);
    await setAddress(office, "2001:db8::1");
    await setAddress(laptop, "2001:db8::2");
    await setAddress(router, CAFE_ROUTER);
    await office.must("init");
    await laptop.must("join", "2001:db8::1", "--token", (await office.createToken()).token);
    const workloads = await populate([office, laptop]);
    const [server, client] = workloads;
    await allReach(workloads);

    const goOut = async () => {
      await setAddress(laptop, "2001:db8:cafe::2");
      await laptop.sh(`ip -6 route add default via ${CAFE_ROUTER}`);
    };
    const assertSilent = async () => {
      const wire = await Capture.start({ host: router.lab, device: "eth0", filter: "ip6" });
      await client.tries(`ping -c 5 -i 0.1 -W 0.2 -p ${MARKER_HEX} ${server.ip}`);
      // The laptop's own packets do go to the router.
      await laptop.sh("ping -c 1 -W 0.2 2001:db8::1 || true");
      await wire.sees(/> 2001:db8::1: ICMP6, echo request/);
      await wire.end();
      assert.deepEqual(await wire.packets("udp port 19999"), []);
      assert(!await wire.contains(MARKER));
    };

    await t.step("in a café, while its agent is stopped", async () => {
      await laptop.killAgent();
      await goOut();
      await assertSilent();
    });

    await t.step("back in the office, its packets pass again", async () => {
      await setAddress(laptop, "2001:db8::2");
      await allReach(workloads);
      laptop.startAgent();
      await arrives(laptop, "2001:db8::2");
    });

    await t.step("in a café, while its agent runs and says so", async () => {
      await goOut();
      await assertSilent();
      await complains(laptop, /new address 2001:db8:cafe::2/);
      await assertSilent();
    });

    await t.step("a new address in the office needs no command", async () => {
      await setAddress(laptop, "2001:db8::3");
      await arrives(laptop, "2001:db8::3");
      await allReach(workloads);
      assert.match(await laptop.sh("nft list table inet agent_vxlan"), /chain untrack_out/);
    });

    await t.step("a saved ruleset loads, and guards without the agent", async () => {
      await laptop.killAgent();
      await laptop.sh("nft list ruleset >/run/saved && nft flush ruleset && nft -f /run/saved");
      await allReach(workloads);
      assert.match(await laptop.sh("nft list ruleset"), /fib saddr type != local drop/);
      await goOut();
      await assertSilent();
    });
  }));
