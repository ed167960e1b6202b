// needs: root netns vxlan esp nft by-name
/**
 * The attacks of the other `encrypted_*_test.ts` on networks that are made by hand and lack one guard. There each
 * attack must succeed. Otherwise its failure in the other tests would prove nothing.
 */
import assert from "node:assert/strict";
import { crossOver } from "../../lab/esp/cross_over.ts";
import { lowestSequence, setSequences } from "../../lab/esp/esp_positions.ts";
import { EspRecording } from "../../lab/esp/esp_recording.ts";
import {
  type Guards,
  type HandMadeNetwork,
  handMadeNetwork,
  HandMadePair,
  type HandMadeWorkload,
} from "../../lab/esp/hand_made_esp.ts";
import { KeyLedger } from "../../lab/esp/key_ledger.ts";
import { xfrmChanges } from "../../lab/esp/xfrm_counters.ts";
import { type TestHost, TestLab } from "../../lab/hosts.ts";
import { Forger } from "../../lab/traffic/forger.ts";
import { type PathEnd, UdpPair } from "../../lab/traffic/udp_pair.ts";
import { UnderlayWatch } from "../../lab/traffic/underlay_watch.ts";

/** One of the networks, with a workload on each of the two hosts. */
interface Stage {
  readonly network: HandMadeNetwork;
  readonly near: PathEnd & HandMadeWorkload;
  readonly far: PathEnd & HandMadeWorkload;
}

/** Two hosts with a network for each missing guard, and a third host that is on none. */
class Scene {
  readonly lab: TestLab;
  readonly one: TestHost;
  readonly two: TestHost;
  readonly stranger: TestHost;
  readonly watch: UnderlayWatch;
  readonly ledger = new KeyLedger();
  readonly #pair: HandMadePair;
  #slot = 0;

  private constructor(
    lab: TestLab,
    [one, two, stranger]: [TestHost, TestHost, TestHost],
    watch: UnderlayWatch,
  ) {
    this.lab = lab;
    this.one = one;
    this.two = two;
    this.stranger = stranger;
    this.watch = watch;
    this.#pair = new HandMadePair([one, two]);
  }

  static async build(lab: TestLab): Promise<Scene> {
    const [one, two, stranger] = await Promise.all([
      lab.addHost("one", { address: "192.0.2.1/24" }),
      lab.addHost("two", { address: "192.0.2.2/24" }),
      lab.addHost("stranger", { address: "192.0.2.9/24" }),
    ]);
    const scene = new Scene(lab, [one, two, stranger], await UnderlayWatch.start(lab));
    await Promise.all([one, two].map((host) => scene.ledger.watch(host)));
    return scene;
  }

  async add(missing: Partial<Guards> = {}): Promise<Stage> {
    const network = handMadeNetwork(++this.#slot);
    const [near, far] = (await this.#pair.add(network, missing)).map((workload) => ({
      ...workload,
      netns: workload.host.path(`/run/netns/${workload.name}`),
    }));
    assert(near !== undefined && far !== undefined);
    return { network, near, far };
  }

  forger({ network, near, far }: Stage): Forger {
    const { one, two, stranger } = this;
    const friend = { host: one, ip: near.ip, mac: near.mac };
    const { netns, ip, mac } = far;
    return new Forger({ host: two, netns, ip, mac, ...network, friend, stranger });
  }

  /** The names of the attempts that delivered packets. */
  async forge(stage: Stage): Promise<string[]> {
    using forger = this.forger(stage);
    const ways: string[] = [];
    for (const [way, attempt] of Object.entries(forger.attempts)) {
      if (await attempt() > 0) ways.push(way);
    }
    return ways;
  }
}

const vxlanDown = ({ network: { slot } }: Stage) =>
  ["ip", "-n", `box${slot}`, "link", "set", `vxlan${slot}`, "down"] as const;

Deno.test(
  "every attack succeeds on a network made by hand without its guard, and fails on a whole one",
  { sanitizeOps: true, sanitizeResources: true },
  async (t) => {
    await using lab = await TestLab.start();
    const scene = await Scene.build(lab);
    await t.step("all guards", () => allGuards(scene));
    await t.step("no second guard: the policies are in place", () => noNft(scene));
    await t.step("no flag for ICMP: an error quotes decrypted packets", () => noIcmp(scene));
    await t.step("no fixed source port: packets of a plain user leave as ESP", async () => {
      const ways = await scene.forge(await scene.add({ fixedSourcePort: false }));
      assert(ways.includes("a plain user on a member host, to its peer"), `only: ${ways}`);
    });
    await t.step(
      "no policies on loopback and no second guard: packets of users on the host are delivered",
      async () => {
        assert.deepEqual(await scene.forge(await scene.add({ loopback: false, nft: false })), [
          "a plain user on the host itself, to its own VTEP",
          "a plain user on the host itself, over 127.0.0.1",
        ]);
        // The setting is for the whole host, so switch the policies on again.
        await scene.add();
      },
    );
    await t.step(
      "no blocks and no second guard: packets of other hosts are delivered",
      async () => {
        const ways = await scene.forge(await scene.add({ blocks: false, nft: false }));
        for (const way of ["a stranger's UDP", "a member host's UDP"]) {
          assert(ways.includes(way), `${way} is delivered, only: ${ways}`);
        }
      },
    );
    await t.step("no replay window: recorded packets are delivered", () => noReplayWindow(scene));
    await t.step(
      "no selector in the SAs: an SA carries packets of other networks",
      () => foreignSa(scene),
    );
    await t.step("a key that is used twice is noticed", async () => {
      assert.throws(() => scene.ledger.check(), /installed twice/, "the SAs that crossed over");
      await scene.ledger.close().catch(() => {});
    });
    await t.step("no policies: only the second guard, then no guard", () => bare(scene));
    await scene.watch.stop();
  },
);

async function allGuards(scene: Scene): Promise<void> {
  const { lab, one, two, watch } = scene;
  const stage = await scene.add();
  using udp = new UdpPair(stage.near, stage.far);
  await udp.getsThrough();
  udp.deliver(100);
  udp.provoke(20);
  await udp.stream(200_000);
  await watch.assertEspOnly({ atLeast: 220 });

  assert.deepEqual(await scene.forge(stage), []);

  const recording = new EspRecording(await watch.frames(), two.address);
  const { length } = recording.frames;
  const refused = await xfrmChanges(two.netns, () => recording.sendAgain(lab, two.port), length);
  assert.deepEqual(refused, { XfrmInStateSeqError: length });
  udp.deliver(10);

  for (const host of [one, two]) setSequences(host.netns, host.address, 2n ** 32n - 10n);
  udp.deliver(100);
  await udp.stream(200_000);
  assert(lowestSequence(one.netns) > 2n ** 32n);

  // The sender's VXLAN device still sends, and nothing receives the decrypted packets.
  const from = await watch.mark();
  await two.exec(...vxlanDown(stage));
  assert.equal(udp.send(50), 0);
  await watch.assertEspOnly({ from, atLeast: 50 });
}

async function noNft(scene: Scene): Promise<void> {
  const { one, watch } = scene;
  const stage = await scene.add({ nft: false });
  using udp = new UdpPair(stage.near, stage.far);
  await udp.getsThrough();
  assert.deepEqual(await scene.forge(stage), []);
  const from = await watch.mark();
  await one.exec("ip", "xfrm", "state", "deleteall", "reqid", `${0x41470000 | stage.network.slot}`);
  const { sent } = udp;
  assert.equal(udp.send(50), 0);
  assert.equal(udp.sent, sent + 50);
  assert.deepEqual((await watch.look(from)).leaks, []);
}

async function noIcmp(scene: Scene): Promise<void> {
  const { two, watch } = scene;
  const stage = await scene.add({ icmp: false });
  using udp = new UdpPair(stage.near, stage.far);
  await udp.getsThrough();
  const from = await watch.mark();
  await two.exec(...vxlanDown(stage));
  udp.send(20);
  assert.match((await watch.look(from)).leaks[0] ?? "", /192\.0\.2\.2 > 192\.0\.2\.1 protocol 1:/);
}

async function noReplayWindow(scene: Scene): Promise<void> {
  const { lab, two, watch } = scene;
  const stage = await scene.add({ antiReplay: false });
  using udp = new UdpPair(stage.near, stage.far);
  const from = await watch.mark();
  udp.deliver(10);
  const recording = new EspRecording((await watch.frames()).slice(from), two.address);
  assert.equal(recording.frames.length, 10);
  recording.sendAgain(lab, two.port);
  assert.equal(udp.repeated(10), 10);
}

async function foreignSa(scene: Scene): Promise<void> {
  const { one, two } = scene;
  for (const ownSas of [true, false]) {
    const own = await scene.add({ ownSas });
    const other = await scene.add({ ownSas });
    const { slot, port } = other.network;
    // A host that is not on that network would not have this device, which uses the port.
    await one.exec("ip", "-n", `box${slot}`, "link", "delete", `vxlan${slot}`);
    using forger = scene.forger(other);
    const crossing = { from: one, to: two, own: own.network, other: { port } };
    assert.equal(await crossOver(forger, crossing) > 0, !ownSas);
  }
}

async function bare(scene: Scene): Promise<void> {
  const { one, two, watch } = scene;
  const stage = await scene.add();
  using udp = new UdpPair(stage.near, stage.far);
  await udp.getsThrough();
  let from = await watch.mark();
  for (const host of [one, two]) await host.exec("ip", "xfrm", "policy", "flush");
  assert.equal(udp.send(50), 0);
  assert.deepEqual((await watch.look(from)).leaks, []);
  from = await watch.mark();
  for (const host of [one, two]) await host.exec("nft", "delete", "table", "inet", "guard");
  udp.deliver(50);
  const { counts, leaks } = await watch.look(from);
  assert.equal(counts.cleartext, 50);
  assert.notDeepEqual(leaks, []);
  const ways = await scene.forge(stage);
  assert(ways.includes("a stranger's frames in the peer's name"), `only: ${ways}`);
}
