// needs: root netns vxlan esp nft by-name
/** Encrypted pairs without a leader, within a site and between two. */
import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { sasOf } from "../../lab/cluster/encryption.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { KeyLedger } from "../../lab/esp/key_ledger.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { leaksIn } from "../../lab/sites/wire.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { MARKER_HEX, Pinger } from "../../lab/traffic/pinger.ts";
import { farSideOf } from "../anywhere/scene.ts";
import { addNamespace, alone, assertSameAddresses, KEPT, onDisk } from "./scene.ts";

const layout = { cloud: { nat: "one-to-one" }, shop: { nat: "masquerade", hosts: 2 } } as const;

/** Pings that have arrived, and whose answer the kernel could not make. In a busy guest, that hits all hosts at once. */
async function unmadeAnswers(workload: Workload): Promise<number> {
  const counters = await workload.sh("nstat --ignore --noupdate --zeros IcmpOutErrors");
  return Number(/^IcmpOutErrors +(\d+)/m.exec(counters)?.[1] ?? assert.fail(counters));
}

Deno.test("encrypted pairs without a leader", (t) =>
  withWorldCluster(layout, async (world) => {
    const [cloud, back, front] = [world.manager, world.host("shop1"), world.host("shop2")];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    await cloud.createNetwork("vault", { encrypted: true, internal: true });
    await cloud.createNetwork("plain", { internal: true });
    const add = (host: ClusterHost, name: string, network = "vault") =>
      addNamespace(host, name, network, "--name", name);
    const addOwn = async () =>
      [await add(back, "stock"), await add(back, "db"), await add(back, "log", "plain")] as const;
    const [till, office, archive] = [
      await add(front, "till"),
      await add(cloud, "office"),
      await add(cloud, "archive", "plain"),
    ];
    const first = await addOwn();
    let [stock, db, log] = first;
    const pairs = () => [[stock, till], [stock, office], [log, archive]] as const;
    const allTalk = async () => {
      for (const [from, to] of pairs()) await waitFor(to.name, () => from.reaches(to.ip));
    };
    await allTalk();
    await onDisk([back], log.ip);
    const ledger = new KeyLedger();
    try {
      for (const place of [front.lab, farSideOf(cloud)]) await ledger.watch(place);

      await step(
        "a host has the secrets on its disk, also if its peers are in other sites",
        async () => {
          assert.match(await back.sh(`cat ${KEPT}`), /"secret"/);
          await onDisk([cloud], archive.ip);
          assert.match(await cloud.sh(`cat ${KEPT}`), /"secret"/);
        },
      );

      await step("an agent that restarts finds its paths to other sites again", async () => {
        const mend = await world.internet.drop("tcp dport 7443", "tcp sport 7443");
        await back.killAgent();
        back.startAgent();
        await alone(back);
        // Only the shop's host can open a way through its new NAT, and so tell the cloud where it is.
        await world.site("shop").renumber();
        await allTalk();
        await mend();
        await back.ready();
      });

      await step("an agent that restarts keeps its keys, and loses no packet", async () => {
        const before = await Promise.all(pairs().map(([, to]) => unmadeAnswers(to)));
        const pingers = await Promise.all(pairs().map(([from, to]) => Pinger.start(from, to.ip)));
        const sas = await sasOf(back);
        await cloud.killAgent();
        await back.killAgent();
        back.startAgent();
        await alone(back);
        await back.must("netns", "rm", "db");
        db = await add(back, "db");
        await waitFor("the till", () => db.reaches(till.ip));
        assert.deepEqual(await sasOf(back), sas);
        for (const [at, [, to]] of pairs().entries()) {
          const { lost } = await pingers[at].stop();
          const unmade = await unmadeAnswers(to) - before[at];
          assert(lost.length <= unmade, `${to.name} has not answered ${lost}`);
        }
      });

      await step(
        "after a boot, pairs with a silent site stay closed, and nothing leaves in the clear",
        async () => {
          await powerCycle(world.lab, back);
          await using wire = await world.watch();
          const own = await Capture.start({ host: back.lab, device: "eth0" });
          back.startAgent();
          await alone(back);
          [stock, db, log] = await addOwn();
          assertSameAddresses([stock, db, log], first);
          assert(await stock.reaches(db.ip), "workloads of one host need no key");
          await waitFor("the till", () => stock.reaches(till.ip));
          for (const [from, to] of pairs().slice(1)) {
            const { status } = await from.tries(`ping -c 3 -i 0.2 -W 1 -p ${MARKER_HEX} ${to.ip}`);
            assert.equal(status, 1, `${from.name} to ${to.name}`);
          }
          await own.sees(/ESP/);
          assert(!await own.contains(MARKER));
          const statements = "port 7443 or (udp[8:4] = 0x00616701 and udp[12] = 0x80)";
          assert.deepEqual(
            await own.stop(`udp and src ${back.address} and not port 53 and not (${statements})`),
            [],
          );
          assert.deepEqual(leaksIn(await wire.packets()), []);
          const { stdout } = await back.agent("doctor");
          for (const name of ["vault", "plain"]) {
            assert.match(stdout, RegExp(`is missing keys for ${name}: Only a leader`));
          }
        },
      );

      await step("they open when the leader is back, and no key was used twice", async () => {
        await ledger.watch(back.lab);
        const pinger = await Pinger.start(stock, till.ip);
        await cloud.restartAgent();
        await allTalk();
        assert.deepEqual((await pinger.stop()).lost, []);
        assert(ledger.check() > 0);
      });
    } finally {
      await ledger.close();
    }
  }));
