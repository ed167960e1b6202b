// needs: root netns vxlan esp nft by-name
/** Keys that wear out while no new epoch can come. */
import assert from "node:assert/strict";
import { Cluster, type ClusterHost, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { endOutboundSas, outboundSas, setSent } from "../../lab/esp/esp_positions.ts";
import { KeyLedger, readKeyedSas } from "../../lab/esp/key_ledger.ts";
import { leaksIn } from "../../lab/sites/wire.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { MARKER_HEX, Pinger } from "../../lab/traffic/pinger.ts";
import { addNamed, alone, leaderKnowsAll, reaches } from "./scene.ts";

const [SOFT_PACKETS, HARD_PACKETS] = [2n ** 31n, 3n * 2n ** 30n];

Deno.test("a busy pair gets new keys without a leader", (t) =>
  withHosts(3, async (lab, hosts) => {
    await Cluster.form(hosts);
    const [cloud, back, front] = hosts as [ClusterHost, ClusterHost, ClusterHost];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    /** The hosts that reach the manager. */
    const setLine = (...linked: readonly ClusterHost[]) =>
      cloud.sh(`nft 'table inet line; delete table inet line; table inet line { chain in {
        type filter hook input priority 0;
        tcp dport 7443 ip saddr != { ${
        [cloud, ...linked].map(({ address }) => address)
      } } reject with tcp reset; }; }'`);
    const doctorSays = (host: ClusterHost, words: RegExp) =>
      waitFor(`${words}`, async () => words.test((await host.agent("doctor")).stdout));
    const sasOf = (host: ClusterHost) => outboundSas(host.lab.netns, host.address);
    const bootKeyOf = (host: ClusterHost) =>
      JSON.parse(Deno.readTextFileSync(host.lab.path("/run/agent/boot.key"))).privateKey;

    await cloud.createNetwork("vault", { encrypted: true, internal: true });
    const stock = await addNamed(back, "stock", "vault");
    const till = await addNamed(front, "till", "vault");
    const wearOut = async (host: ClusterHost, packets: bigint) => {
      // Only a kernel with offload has hard limits. `overlay_limits_test.ts` shows that they delete the SA.
      if (packets === HARD_PACKETS) endOutboundSas(host.lab.netns, host.address);
      else setSent(host.lab.netns, host.address, { packets });
      return (await till.tries(`ping -c 1 -W 1 -p ${MARKER_HEX} ${stock.ip}`)).status;
    };
    await reaches(till, stock.ip);
    const wire = await Capture.start({ host: lab.underlay, device: "any" });
    const ledger = new KeyLedger();
    try {
      for (const host of [back, front]) await ledger.watch(host.lab);

      await step(
        "a soft limit is a warning, and the leader replaces the key when it is back",
        async () => {
          const [bootKey, [{ spi }]] = [bootKeyOf(front), sasOf(front)];
          await setLine();
          await alone(back, front);
          const pinger = await Pinger.start(till, stock.ip);
          await wearOut(front, SOFT_PACKETS);
          await doctorSays(
            front,
            RegExp(`has almost used up its key for ${back.address} on vault`),
          );
          await setLine(back, front);
          await waitFor("the key to go", () => sasOf(front).every((sa) => sa.spi !== spi));
          assert.deepEqual((await pinger.stop()).lost, []);
          assert.equal(bootKeyOf(front), bootKey);
          assert.doesNotMatch((await front.agent("doctor")).stdout, /used up/);
        },
      );

      await step(
        "after a hard limit the pair is closed until the peer's agent answers",
        async () => {
          const bootKey = bootKeyOf(front);
          await setLine();
          await alone(front, back);
          // An answer from before the end of the key does not count.
          await back.killAgent();
          assert.notEqual(await wearOut(front, HARD_PACKETS), 0);
          await doctorSays(front, RegExp(`no key left for ${back.address} on vault`));
          assert.deepEqual([sasOf(front), bootKeyOf(front)], [[], bootKey]);
          back.startAgent();
          await reaches(till, stock.ip);
          assert.notEqual(bootKeyOf(front), bootKey);
          assert.doesNotMatch((await front.agent("doctor")).stdout, /no key left|used up/);
        },
      );

      await step("a host with a leader does the same for a peer that has none", async () => {
        await setLine(back);
        await back.ready();
        const bootKey = bootKeyOf(back);
        await wearOut(back, HARD_PACKETS);
        await waitFor("a new boot key", () => bootKeyOf(back) !== bootKey);
        await reaches(till, stock.ip);
      });

      await step("the leader's return loses no packet, and no key was used twice", async () => {
        const pinger = await Pinger.start(till, stock.ip);
        await setLine(back, front);
        await leaderKnowsAll(back, front);
        await pinger.goesOn();
        assert.deepEqual((await pinger.stop()).lost, []);
        assert(ledger.check() >= 8);
        assert(!await wire.contains(MARKER));
        const others = "ip and not esp and not port 7443 and not port 53 and not icmp";
        assert.deepEqual(await wire.stop(others), []);
      });
    } finally {
      await ledger.close();
    }
  }));

const layout = {
  cloud: { nat: "one-to-one" },
  depot: { nat: "public" },
  shop: { nat: "masquerade" },
} as const;

Deno.test("two sites get new transit keys without a leader", () =>
  withWorldCluster(layout, async (world) => {
    const [cloud, depot, shop] = [world.manager, world.host("depot1"), world.host("shop1")];
    await cloud.createNetwork("plain", { internal: true });
    const stock = await addNamed(depot, "stock", "plain");
    const till = await addNamed(shop, "till", "plain");
    await reaches(till, stock.ip);
    await cloud.killAgent();
    await alone(depot, shop);
    await using wire = await world.watch();
    const far = shop.lab.path("/run/netns/agent_far");
    const before = readKeyedSas(far);
    const own = await shop.sh("ip -n agent_far xfrm policy list dir out");
    endOutboundSas(far, before.find(({ from }) => own.includes(`src ${from}/32`)).from);
    await reaches(till, stock.ip);
    assert(!readKeyedSas(far).some(({ key }) => before.some((old) => old.key === key)));
    assert.deepEqual(leaksIn(await wire.packets()), []);
  }));
